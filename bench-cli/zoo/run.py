#!/usr/bin/env python3
"""Measures how many of the bugs in bugs.tsv are found. The nodes and their bugs were written by a language model
that had not seen the search."""

import argparse
import csv
import os
import re
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ZOO = Path(__file__).resolve().parent
METHODS = {
    "soak": "search for each bug",
    "correct": "search each node without its bugs, which must pass",
    "test": "repeat a plain test of each bug",
    "race": "repeat a test of each bug in Go in real time, built with -race",
}
TEST_FLAGS = ["--concurrency", "2n", "--rate", "100", "--time-limit", "10", "--quiet"]

Bug = dict[str, str]


def build(folder: Path, with_race_detector: bool) -> dict[str, Path]:
    """Returns the program of each language."""
    go = folder / ("go-race" if with_race_detector else "go")
    subprocess.run(["go", "build", *["-race"] * with_race_detector, "-o", go], cwd=ZOO / "go", check=True)
    subprocess.run(["cargo", "build", "-q", "--release", "--locked", "--target-dir", folder], cwd=ZOO / "rust", check=True)
    return {"go": go, "rust": folder / "release/zoo", "python": ZOO / "python/main.py"}


def run(options: argparse.Namespace, bug: Bug, words: list[str], name: str) -> tuple[int, str]:
    """Runs a command of bench-cli with the bug called `name`, and returns its exit status and output."""
    command = [options.bench_cli, *words, "--bin", options.programs[bug["language"]], "-w", bug["workload"]]
    if words[0] == "soak" or bug["nemesis"] != "none":
        command += ["--nemesis", bug["nemesis"]]
    command += [*bug["flags"].split(), "--", bug["node"]]
    environment = {**os.environ, "BUG": name, "GORACE": "halt_on_error=1"}
    with tempfile.TemporaryDirectory() as folder:
        done = subprocess.run(command, cwd=folder, env=environment, stdout=subprocess.PIPE, text=True)
    return done.returncode, done.stdout


def soak(options: argparse.Namespace, bug: Bug) -> tuple[bool, str]:
    is_correct = options.method == "correct"
    limit = ["--runs", str(options.runs)] if is_correct else ["--for", f"{options.seconds}s"]
    status, output = run(options, bug, ["soak", *limit], "" if is_correct else bug["name"])
    if status > 1:
        sys.exit(f"soak ended with status {status} for {bug['name']}")
    summary = re.findall(r"^Run \d+ failed|^\d+ runs? passed|^\d+ nodes?, [^(]*[^( ]|held for \d+ ms at [^\s,]+", output, re.M)
    return status == 1, "; ".join(summary[:3])


def repeat_test(options: argparse.Namespace, bug: Bug) -> tuple[bool, str]:
    words = ["test", *TEST_FLAGS, *["--real-time"] * (options.method == "race")]
    if "--node-count" not in bug["flags"]:
        words += ["--node-count", "3"]
    deadline, seed = time.monotonic() + options.seconds, 0
    while time.monotonic() < deadline:
        seed += 1
        status, output = run(options, bug, [*words, "--seed", str(seed)], bug["name"])
        # A run in which the faults let no request succeed fails the correct node, too.
        if status != 0 and run(options, bug, [*words, "--seed", str(seed)], "")[0] == 0:
            return True, f"Run {seed} failed"
    return False, f"{seed} runs passed"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bench_cli", type=lambda path: Path(path).resolve())
    parser.add_argument("names", nargs="*", help="only these bugs")
    parser.add_argument("--method", choices=METHODS, default="soak", help=str(METHODS))
    parser.add_argument("--seconds", type=int, default=120, help="for each bug")
    parser.add_argument("--runs", type=int, default=1000, help="for each correct node")
    parser.add_argument("--jobs", type=int, default=1, help="bugs at a time")
    options = parser.parse_intermixed_args()
    folder = options.bench_cli.parent / "zoo"
    folder.mkdir(exist_ok=True)
    options.programs = build(folder, options.method == "race")
    with open(ZOO / "bugs.tsv", newline="") as file:
        bugs = [bug for bug in csv.DictReader(file, delimiter="\t") if bug["name"] in options.names or not options.names]
    if options.method == "race":
        bugs = [bug for bug in bugs if bug["language"] == "go"]
    if options.method == "correct":
        # The last bug of a node has the most faults.
        bugs = list({bug["node"]: {**bug, "name": bug["node"]} for bug in bugs}.values())

    measure = soak if options.method in ("soak", "correct") else repeat_test
    failures = 0
    with ThreadPoolExecutor(options.jobs) as pool:
        for bug, (has_failed, summary) in zip(bugs, pool.map(lambda bug: measure(options, bug), bugs)):
            print(f"{bug['name']:26} {bug['language']:7} {summary}", flush=True)
            failures += has_failed
    print(f"{failures} of {len(bugs)} failed.")
    sys.exit(options.method == "correct" and failures > 0)


if __name__ == "__main__":
    main()
