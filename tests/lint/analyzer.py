#!/usr/bin/env python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Runs the clang static analyzer on the product code. Usage: analyzer.py BUILD [FILE...]

Prints one line for each finding that analyzer-false-positives does not list, and the steps that lead
to it on standard error. Exits with 1 if there is such a finding.
"""
import json
import plistlib
import re
import shlex
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
SOURCE = HERE.parent.parent
# Limits the states that are explored for each function. The default of 225000 takes five times as long.
MAX_NODES = 20000


def product_sources(build):
    """Returns the preprocessor options of each source file, except tests and generated files."""
    sources = {}
    for entry in json.loads((build / "compile_commands.json").read_text()):
        path = (build / entry["file"]).resolve()
        if build not in path.parents and SOURCE / "tests" not in path.parents:
            sources[path] = [word for word in shlex.split(entry["command"])
                             if word.startswith(("-I", "-D", "-std="))]
    return sources


def analyze(build, path, options):
    command = ["clang-22", "--analyze", "-o", "-", "-Xclang", "-analyzer-config", "-Xclang", f"max-nodes={MAX_NODES}",
               # cleanup() closes the streams, and the analyzer ignores that attribute.
               "-Xclang", "-analyzer-disable-checker=unix.Stream",
               f"-I{SOURCE}/include", "-include", HERE / "analyzer-model.h", *options, path]
    result = subprocess.run(command, cwd=build, capture_output=True)
    if result.returncode != 0:
        sys.exit(f"cannot analyze {path}: {result.stderr.decode()}")
    return plistlib.loads(result.stdout)


def is_about_cleanup_variable(finding, path):
    """The analyzer ignores __attribute__((cleanup)), so such a variable seems to leak, or never to be read."""
    variable = re.match(r"(?:Potential leak of memory pointed to by|Value stored to) '(\w+)", finding["description"])
    if not variable:
        return False
    before = "\n".join(path.read_text().split("\n")[:finding["location"]["line"]])
    function = before.rpartition("\n{\n")[2]
    return re.search(rf"\bcleanup\(\w+\)[^;=]*\b{variable[1]}\s*=", function) is not None


def false_positives():
    lines = (HERE / "analyzer-false-positives").read_text().splitlines()
    return {tuple(line.split()) for line in lines if line and not line.startswith("#")}


def new_findings(build, report, known):
    """Yields the text of each finding, with the text of its steps."""
    files = [(build / name).resolve() for name in report["files"]]

    def describe(location, text):
        path = files[location["file"]]
        return f"{path.relative_to(SOURCE) if SOURCE in path.parents else path}:{location['line']}: {text}"

    for finding in report["diagnostics"]:
        path = files[finding["location"]["file"]]
        function, checker = finding.get("issue_context", "-"), finding["check_name"]
        text = describe(finding["location"], f"{finding['description']} [{function} {checker}]")
        if (text.partition(":")[0], function, checker) in known or is_about_cleanup_variable(finding, path):
            continue
        yield text, [describe(step["location"], step["message"]) for step in finding["path"] if step["kind"] == "event"]


def main():
    build = Path(sys.argv[1]).resolve()
    sources = product_sources(build)
    known = false_positives()
    if not sources:
        sys.exit(f"{build}/compile_commands.json lists no source file")
    status = 0
    for path in [Path(name).resolve() for name in sys.argv[2:]] or sources:
        for text, steps in new_findings(build, analyze(build, path, sources[path]), known):
            print(text, flush=True)
            print(text, *steps, sep="\n    ", file=sys.stderr)
            status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
