# SPDX-License-Identifier: LGPL-2.1-or-later
"""Compares the facts that the script `steps` prints under both initiators. Usage: compare.py CONFIGURATION [IMPORT-OPTION]

A fact may differ only as a row of the table in the migration guide states. No row excuses a shorter wait.
"""

import os
import re
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
GUIDE = HERE.parents[3] / "docs/howto/open-iscsi.md"
NEVER = 10**6


def run(peer):
    result = subprocess.run([HERE / "steps", *sys.argv[1:]], env=dict(os.environ, PEER=peer), stdout=subprocess.PIPE, text=True)
    facts = {}
    for line in result.stdout.splitlines():
        if line.startswith("# fact|"):
            _, step, name, value = line.split("|", 3)
            facts[step, name] = value
        elif not line.startswith("ok "):
            print(line)
    if result.returncode or ("end", "end") not in facts:
        print(f"not ok the steps complete under {peer}: exit status {result.returncode}")
        sys.exit(1)
    return facts


def read_differences():
    """Returns the values that each documented fact may have under pathd. An empty list allows all."""
    table = GUIDE.read_text().split("## Differences after a migration")[1].split("\n## ")[0]
    rows = [[re.findall("`(.*?)`", cell) for cell in line.split("|")] for line in table.splitlines() if line.startswith("|")]
    return {name: row[3] for row in rows for name in row[1]}


def is_acceptable(name, original, own, differences):
    if name.startswith("seconds"):
        original, own = (NEVER if value == "never" else float(value) for value in (original, own))
        # The kernel's timers and multipathd's ticks vary by about 2 s. The guide explains the upper limits.
        return original - 2 <= own <= original + (30 if "fails" in name else 2)
    return own == original or (name in differences and (not differences[name] or own in differences[name]))


def main():
    differences, original, own = read_differences(), run("debian"), run("pathd")
    for key in original | own:
        values = original.get(key), own.get(key)
        good = None not in values and is_acceptable(key[1], *values, differences)
        print("ok" if good else "not ok", f"{key[0]}, {key[1]}: '{values[0]}' before, '{values[1]}' under pathd")


main()
