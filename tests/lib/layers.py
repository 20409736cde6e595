#!/usr/bin/env python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Checks the includes and calls of the source files against tests/layers. Run by tests/layering.sh.

Usage: layers.py SOURCE BUILD
"""
import collections
import json
import os
import re
import subprocess
import sys
from pathlib import Path

SOURCE_DIRECTORIES = ["include", "initiator", "dsm", "policies", "pathd", "tools"]
INCLUDE_PATH = ["include", "pathd", "tools"]
KEYWORDS = ["layer", "tools-may-use", "cycle", "part"]


class Table:
    """The contents of tests/layers, which describes the format."""

    def __init__(self, path):
        self.rows = {keyword: [] for keyword in KEYWORDS}
        for line in path.read_text().splitlines():
            words = line.partition("#")[0].split()
            if words and words[0] not in self.rows:
                sys.exit(f"{path}: unknown keyword {words[0]}")
            if words:
                self.rows[words[0]].append(tuple(words[1:]))
        self.level = {directory: level for level, row in enumerate(self.rows["layer"]) for directory in row}
        self.for_tools = {file for row in self.rows["tools-may-use"] for file in row}
        self.cycle_limit = {directory: int(limit) for directory, limit in self.rows["cycle"]}

    def directory_of(self, file):
        return next((directory for directory in self.level if file.startswith(directory)), None)

    def allows(self, user, used):
        if user.startswith("tools/") and used.startswith("pathd/"):
            return used.startswith(tuple(self.for_tools))
        upper, lower = self.directory_of(user), self.directory_of(used)
        return upper == lower or (None not in (upper, lower) and self.level[upper] > self.level[lower])


def read_includes(source, files):
    """Returns {(file, header): set of include names} and the quoted includes that name no source file."""
    includes, unknown = collections.defaultdict(set), []
    for file in sorted(files):
        for quote, name in re.findall(r'^\s*#\s*include\s*(["<])([^">]+)', (source / file).read_text(), re.MULTILINE):
            directories = [os.path.dirname(file), file.split("/")[0], *INCLUDE_PATH] if quote == '"' else INCLUDE_PATH
            candidates = (os.path.normpath(os.path.join(directory, name)) for directory in directories)
            header = next((candidate for candidate in candidates if candidate in files), None)
            if header:
                includes[file, header].add(name)
            elif quote == '"':
                unknown.append(f"{file}: {name}")
    return includes, unknown


def read_calls(source, build, files):
    """Returns {(file, file that defines a symbol which it uses): set of symbols} and the files without symbols."""
    file_of = {}
    for entry in json.loads((build / "compile_commands.json").read_text()):
        file = os.path.relpath((build / entry["file"]).resolve(), source)
        # Some tests compile a source file again, with other options.
        if file in files and not entry["output"].startswith("tests/"):
            file_of[entry["output"]] = file
    listing = subprocess.run(["nm", "--extern-only", "--print-file-name", "--portability", *file_of],
                             cwd=build, stdout=subprocess.PIPE, text=True, check=False).stdout
    definitions, uses, read = collections.defaultdict(list), [], set()
    for line in listing.splitlines():
        output, symbol, kind = line.split()[:3]
        file = file_of[output.rstrip(":")]
        read.add(file)
        if kind == "U":
            uses.append((file, symbol))
        elif file != "pathd/daemon/allocator.c":  # it wraps the C library's functions
            definitions[symbol].append(file)
    calls = collections.defaultdict(set)
    for file, symbol in uses:
        if symbol in definitions:
            # Separate programs may define the same name. The nearest definition is the one that is linked.
            nearest = max(definitions[symbol], key=lambda other: (len(os.path.commonpath([file, other])), other.startswith("tools/lib/")))
            calls[file, nearest].add(symbol)
    return calls, sorted(file for file in files - read if file.endswith(".c"))


def call_chains(callees, starts):
    """Returns a shortest chain of calls to each file that can be reached from one of the files in starts."""
    chains = {start: [start] for start in starts}
    queue = collections.deque(starts)
    while queue:
        file = queue.popleft()
        for callee in callees[file]:
            if callee not in chains:
                chains[callee] = chains[file] + [callee]
                queue.append(callee)
    return chains


def largest_cycles(callees, files):
    """Returns {directory: its largest cycle}. tests/layers defines a cycle and its directory."""
    reached = {file: call_chains(callees, [file]) for file in files}
    cycles = {tuple(sorted(other for other in reached[file] if file in reached[other])) for file in files}
    # A larger cycle replaces a smaller one of the same directory.
    return {os.path.commonpath(cycle) + "/": cycle for cycle in sorted(sorted(cycles), key=len) if len(cycle) > 1}


def struct_members(source, files, name):
    """Returns the members of a struct without their comments, or "" if no file defines it."""
    for file in files:
        found = re.search(rf"^struct {name} {{(.*?)^}};", (source / file).read_text(), re.MULTILINE | re.DOTALL)
        if found:
            return re.sub(r"/\*.*?\*/", "", found[1], flags=re.DOTALL)
    return ""


def split_declarations(source, files):
    """Returns the members that clang-format has split after their type, to make space for a comment."""
    pattern = re.compile(r"^\t+((?:const )?(?:struct|enum|unsigned) \w+)\n\t+\*?(\w+);", re.MULTILINE)
    return [f"{file}: {' '.join(found)}" for file in sorted(files) for found in pattern.findall((source / file).read_text())]


def written_parts(text):
    """Returns the parts of struct manager in which the text assigns a member or changes a container.

    A write through a local pointer to the part is not seen.
    """
    member = r"(?:\w+(?:->|\.))*manager->(\w+)(?:(?:->|\.)\w+|\[[^]]*\])+"
    changes = r"(?:list_(?:init|append|prepend|splice)|hash_(?:init|put|remove|clear)|timer_(?:set\w*|stop)|take|memcpy|snprintf)\("
    patterns = [member + r"\s*(?:[-+|&]?=(?!=)|\+\+|--)", r"(?:\+\+|--)" + member, changes + "&?" + member]
    return {part for pattern in patterns for part in re.findall(pattern, text)}


def checks(source, build):
    """Yields the name and the findings of each check."""
    table = Table(source / "tests/layers")
    files = {str(path.relative_to(source)) for top in SOURCE_DIRECTORIES for path in (source / top).rglob("*.[ch]")}
    includes, unknown = read_includes(source, files)
    calls, unread = read_calls(source, build, files)

    yield "every source file is in a layer", sorted(file for file in files if not table.directory_of(file))
    named = [*table.level, *table.for_tools, *table.cycle_limit]
    yield "every path in the table exists", [path for path in named if not (source / path).exists()]
    yield "every quoted include names a source file", unknown
    yield "every C file has an object with symbols", unread

    for kind, edges in ("include", includes), ("call", calls):
        upward = {edge for edge in edges if not table.allows(*edge)}
        yield f"every {kind} follows the layers", [
            f"{kind} {' '.join(edge)} ({', '.join(sorted(edges[edge]))})" for edge in sorted(upward)]

    callees = collections.defaultdict(list)
    for caller, callee in sorted(calls):
        callees[caller].append(callee)

    yield "no directory has a larger call cycle than its limit", [
        f"{directory} has {len(cycle)} files, limit {table.cycle_limit.get(directory, 0)}: {' '.join(cycle)}"
        for directory, cycle in sorted(largest_cycles(callees, files).items())
        if len(cycle) > table.cycle_limit.get(directory, 0)]

    yield "a comment that does not fit alongside a member is above it", split_declarations(source, files)

    headers = sorted(file for file in files if file.endswith(".h"))
    owners = dict(table.rows["part"])
    count = struct_members(source, headers, "manager").count(";")
    yield "struct manager consists of its parts", [] if count == len(owners) else [f"{count} fields, {len(owners)} parts"]
    yield "only its owner writes a part of struct manager", [
        f"{file} writes manager->{part}" for file in sorted(files) if file.startswith("pathd/")
        for part in sorted(written_parts((source / file).read_text())) if not file.startswith(owners.get(part, "none"))]


def main():
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    failed = False
    for name, findings in checks(Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve()):
        print(f"not ok {name}: {findings[0]}" if findings else f"ok {name}")
        for finding in findings[1:]:
            print(f"# {finding}")
        failed = failed or bool(findings)
    sys.exit(failed)


main()
