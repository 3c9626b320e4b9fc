#!/usr/bin/env python3
"""Measures the processor time that soak needs for each bug of the zoo, on one core, and writes a CSV row for each search.

Each bug gets searches from successive seeds until its seconds are spent. Its cost is all that time over the failures found."""

import argparse
import csv
import math
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import asdict, dataclass, fields
from pathlib import Path

from run import DEVELOPMENT_SETS, SETS, ZOO, Bug, bug_command, build_programs, read_bugs

# Run N of a search has the seed of the search plus N.
SEED_STEP = 100_000


@dataclass
class Search:
    bug: str
    seed: int
    found: int = 0
    seconds: float = 0
    runs: int = 0
    tactics: str = ""
    shrink_seconds: float = 0
    # The entries of the smallest run, or 0 if shrinking did not end in time.
    entries: int = 0
    # Bugs of different programs may have the same name.
    program: str = ""


def processor_seconds(pid: int) -> float:
    """Returns the time of a process and of the children that it has waited for."""
    values = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return sum(map(int, values[11:15])) / os.sysconf("SC_CLK_TCK")


def search(options: argparse.Namespace, bug: Bug, program: Path, seed: int, seconds: float, shrink: float) -> Search:
    result = Search(bug["name"], seed, program=bug["program"])
    words = ["soak", "--jobs", "1", "--seed", str(seed), "--for", "1h"]
    words += [] if options.without is None else ["--without", *options.without]
    with tempfile.TemporaryDirectory() as folder, open(f"{folder}/log", "w") as log:
        command, environment = bug_command(options.bench_cli, words, bug, program), {**os.environ, "BUG": bug["name"]}
        process = subprocess.Popen(command, cwd=folder, env=environment, stdout=log, stderr=log)
        while True:
            time.sleep(0.02)
            has_ended = os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT) is not None
            used, output = processor_seconds(process.pid), Path(log.name).read_text(errors="replace")
            if not result.found:
                result.seconds = used
                if first := re.search(r"^Run (\d+) failed", output, re.M):
                    result.found, result.runs = 1, int(first[1])
            result.shrink_seconds = round(used - result.seconds, 2)
            size = re.search(r"^\d+ nodes?(.*) \(at first", output, re.M)
            if size:
                result.entries = max(1, sum(map(int, re.findall(r"\d+", size[1]))))
            if size or has_ended or (result.shrink_seconds >= shrink if result.found else used >= seconds):
                break
        time.sleep(0.02)
        output = Path(log.name).read_text(errors="replace")
        process.send_signal(signal.SIGTERM)
        process.wait()
    result.tactics = "".join(re.findall(r"^Its tactics: (.*)", output, re.M))
    return result


def searches(options: argparse.Namespace, bug: Bug, program: Path) -> Iterator[Search]:
    left, shrink = options.seconds, options.shrink
    for number in range(options.first_seed, options.first_seed + options.seeds):
        result = search(options, bug, program, number * SEED_STEP, left, shrink)
        yield result
        left -= result.seconds
        shrink = options.shrink if result.entries and number == options.first_seed else 0
        if left <= 0 or not result.found:
            return


def summarise(results: list[Search]) -> None:
    by_bug: dict[tuple[str, str], list[Search]] = defaultdict(list)
    for result in results:
        by_bug[result.program, result.bug].append(result)
    # A bug that was never found counts as half found.
    costs = [sum(one.seconds for one in all) / max(sum(one.found for one in all), 0.5) for all in by_bug.values()]
    found = sum(any(one.found for one in all) for all in by_bug.values())
    mean = math.exp(sum(map(math.log, costs)) / len(costs))
    print(f"{found} of {len(costs)} bugs found; geometric mean of the cost: {mean:.2f} s", file=sys.stderr)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bench_cli", type=lambda path: Path(path).resolve())
    parser.add_argument("names", nargs="*", help="only these bugs")
    parser.add_argument("--set", "--zoo", choices=SETS, action="append", help=f"repeatable [default: {', '.join(DEVELOPMENT_SETS)}]")
    parser.add_argument("--seconds", type=float, default=20, help="for finding each bug")
    parser.add_argument("--seeds", type=int, default=5, help="the most searches for each bug")
    parser.add_argument("--first-seed", type=int, default=0)
    parser.add_argument("--shrink", type=float, default=0, metavar="SECONDS", help="for shrinking each of the first two failures")
    parser.add_argument("--without", nargs="*", metavar="TACTIC", help="name the tactics of each failing run, and do not use these")
    options = parser.parse_intermixed_args()
    bugs = read_bugs(options.set or DEVELOPMENT_SETS, options.names)
    programs = build_programs(bugs, ZOO, options.bench_cli.parent / "zoo-builds")
    rows = csv.DictWriter(sys.stdout, [field.name for field in fields(Search)], lineterminator="\n")
    rows.writeheader()
    results = []
    for bug in bugs:
        for result in searches(options, bug, programs[bug["program"]]):
            rows.writerow(asdict(result))
            sys.stdout.flush()
            results.append(result)
    summarise(results)


if __name__ == "__main__":
    main()
