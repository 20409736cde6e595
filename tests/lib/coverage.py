#!/usr/bin/env python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Prints the line coverage of each source directory after `tests/run --coverage`.

Usage: coverage.py SOURCE BUILD
A line is covered if any build has executed it, on the host or in a guest. A process writes its
counters when it exits, so a daemon that a test kills contributes nothing.
"""

import json
import os
import shutil
import subprocess
import sys
from collections import defaultdict
from pathlib import Path

PRODUCT = ("dsm", "initiator", "pathd", "policies", "tools")


def gcov_tool():
    """Returns the gcov-tool that belongs to gcov. The one in PATH may be from another version of GCC."""
    gcov = Path(shutil.which("gcov")).resolve()
    return gcov.with_name(gcov.name.replace("gcov", "gcov-tool"))


def read_lines(source, directory):
    """Yields ((file, line number), executed) for the product code in one build directory."""
    notes = [str(path) for path in directory.rglob("*.gcno") if "tests" not in path.relative_to(directory).parts]
    if not notes:
        return
    output = subprocess.run(["gcov", "--json-format", "--stdout", *notes], cwd=directory, check=True,
                            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL).stdout
    for document in output.splitlines():
        for file in json.loads(document)["files"]:
            name = os.path.relpath(directory / file["file"], source)
            if name.split("/")[0] in PRODUCT:
                yield from (((name, line["line_number"]), line["count"] > 0) for line in file["lines"])


def add_guests(build):
    """Adds the counters that tests/kernel/boot has saved to those of the release build."""
    release = build / "release"
    for guest in sorted((build / "guest-counters").glob("*")):
        counters = guest / release.relative_to("/")
        if not any(release.rglob("*.gcda")):
            subprocess.run(["cp", "-r", f"{counters}/.", release], check=True)
        else:
            subprocess.run([gcov_tool(), "merge", "--output", release, release, counters], check=True,
                           stdout=subprocess.DEVNULL)


def main(source, build):
    lines, on_host = set(), set()
    for directory in build / "dev", build / "release":
        for line, executed in read_lines(source, directory):
            lines.add(line)
            if executed:
                on_host.add(line)
    add_guests(build)
    anywhere = on_host | {line for line, executed in read_lines(source, build / "release") if executed}

    groups = defaultdict(set)
    for line in lines:
        groups[os.path.dirname(line[0])].add(line)
    print(f"{'directory':28} {'lines':>6} {'host':>6} {'with guests':>12}")
    for name, own in sorted(groups.items()) + [("total", lines)]:
        print(f"{name:28} {len(own):6} {len(own & on_host) / len(own):6.0%} {len(own & anywhere) / len(own):12.0%}")


main(Path(sys.argv[1]), Path(sys.argv[2]))
