# SPDX-License-Identifier: LGPL-2.1-or-later
"""Runs seeds of random-faults.sh under pathd and under iscsid with multipathd.

It fails if pathd breaks a rule, or if it has an error, a hang or a wrong block in a round in which
the peer has none, twice in a row. Its last lines are a table of the results.
"""

import argparse
import os
import subprocess
import sys
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from queue import SimpleQueue

SCENARIO = Path(__file__).parent.with_suffix(".sh")
FAILURES = ("errors", "plain_errors", "hangs", "wrong")


def run_guest(seed, peer, attempt=1):
    """Returns the output of one guest. With --logs, a saved output is used again."""
    saved = options.logs and options.logs / f"{seed}-{peer}-{attempt}" / "output"
    if saved and saved.exists():
        return saved.read_text()
    cpu = free_cpus.get()
    environment = dict(os.environ, PEER=peer, PATHD_KERNEL_CPU=str(cpu))
    if saved:
        saved.parent.mkdir(parents=True, exist_ok=True)
        environment["PATHD_KERNEL_LOGS"] = str(saved.parent)
    command = [SCENARIO, str(seed), str(options.rounds)]
    output = subprocess.run(command, env=environment, stdout=subprocess.PIPE, text=True).stdout
    free_cpus.put(cpu)
    if saved:
        saved.write_text(output)
    return output


def parse_rounds(output):
    rows = [line.split()[3:] for line in output.splitlines() if line.startswith("# round ")]
    return [{"name": name} | {word.split("=")[0]: int(word.split("=")[1]) for word in words}
            for name, *words in rows]


def worse_rounds(own_rounds, peer_rounds):
    """An error at the no-path deadline is right even if the peer hangs instead."""
    return {number for number, (own, peer) in enumerate(zip(own_rounds, peer_rounds), 1)
            if any(own[key] for key in FAILURES) and not any(peer[key] for key in FAILURES)}


def report(name, problem):
    # A single write keeps the lines of concurrent seeds apart.
    print(f"not ok {name}: {problem}\n" if problem else f"ok {name}\n", end="", flush=True)
    return not problem


def first_failure(output):
    failures = [line.removeprefix("not ok ") for line in output.splitlines() if line.startswith("not ok ")]
    return failures[0] if failures else None if parse_rounds(output) else "no round has run"


def run_seed(seed):
    """Returns whether the seed passes, pathd's rounds and the peer's."""
    output = run_guest(seed, "pathd")
    if "fatal: " in output:
        print(f"fatal: wrong data or a crash with seed {seed}")
    passes, own_rounds = report(f"seed {seed}: pathd keeps its rules", first_failure(output)), parse_rounds(output)
    if seed >= options.first + options.compared:
        return passes, own_rounds, []
    peer_rounds = parse_rounds(run_guest(seed, "debian"))
    worse = worse_rounds(own_rounds, peer_rounds)
    if worse:
        worse &= worse_rounds(parse_rounds(run_guest(seed, "pathd", 2)), parse_rounds(run_guest(seed, "debian", 2)))
    problem = "the peer has not run" if not peer_rounds else worse and f"rounds {sorted(worse)}"
    return report(f"seed {seed}: pathd is not worse than the peer", problem) and passes, own_rounds, peer_rounds


def format_cell(rounds):
    counts = [sum(bool(each["errors"] or each["plain_errors"]) for each in rounds)]
    counts += [sum(bool(each[key]) for each in rounds) for key in ("hangs", "wrong", "unrecovered")]
    return f"{max(each['longest'] for each in rounds)} s / " + " / ".join(map(str, counts))


def print_summary(results):
    rounds = [each for _, own_rounds, _ in results for each in own_rounds]
    print(f"# pathd: {len(rounds)} rounds, {sum(each['seconds'] for each in rounds) / 3600:.1f} hours,",
          f"{sum(each['requests'] for each in rounds)} requests,",
          f"{sum(each['errors'] > 0 for each in rounds)} outages beyond the no-path deadline")
    episodes = defaultdict(list)
    for _, own_rounds, peer_rounds in results:
        for own, peer in zip(own_rounds, peer_rounds):
            episodes[own["name"]].append((own, peer))
    for name, pairs in sorted(episodes.items()):
        print(f"# | {name} | {len(pairs)} |", " | ".join(map(format_cell, zip(*pairs))), "|")


parser = argparse.ArgumentParser(prog="compare-faults.sh", description=__doc__)
parser.add_argument("first", type=int, help="the first seed")
parser.add_argument("--seeds", type=int, default=1, help="number of seeds to run under pathd")
parser.add_argument("--compared", type=int, default=1, help="how many of them also run under the peer")
parser.add_argument("--rounds", type=int, default=5, help="for each seed")
parser.add_argument("--logs", type=Path, help="keep the results in this directory, and continue from them")
options = parser.parse_args()
cpus = [os.environ["PATHD_KERNEL_CPU"]] if "PATHD_KERNEL_CPU" in os.environ else os.sched_getaffinity(0)
free_cpus = SimpleQueue()
for each_cpu in cpus:
    free_cpus.put(each_cpu)
with ThreadPoolExecutor(len(cpus)) as pool:
    all_results = list(pool.map(run_seed, range(options.first, options.first + options.seeds)))
print_summary(all_results)
sys.exit(not all(passes for passes, _, _ in all_results))
