#!/usr/bin/env python3
"""Measures how many of the bugs in bugs.tsv are found.
The nodes and their bugs were written by a language model that had not seen the search."""

import argparse
import csv
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ZOO = Path(__file__).resolve().parent
DEVELOPMENT_SETS = ["first", "more", "blind"]
SETS = [*DEVELOPMENT_SETS, "unseen", "holdout", "third"]
METHODS = {
    "soak": "search for each bug",
    "plans": "also check that each plan fails, even after two lines are inserted, and passes without the bug",
    "correct": "search each node without its bugs, which must pass",
    "test": "repeat a plain test of each bug",
    "race": "repeat a test of each bug in Go in real time, built with -race",
}
TEST_FLAGS = ["--concurrency", "2n", "--rate", "100", "--time-limit", "10", "--quiet"]

Bug = dict[str, str]


def build(sources: Path, folder: Path, with_race_detector: bool) -> Path:
    """Builds the program in `sources` into `folder`, and returns its executable."""
    if (sources / "go.mod").exists():
        executable = folder / ("go-race" if with_race_detector else "go")
        subprocess.run(["go", "build", *["-race"] * with_race_detector, "-o", executable], cwd=sources, check=True)
        return executable
    if (sources / "Cargo.toml").exists():
        subprocess.run(["cargo", "build", "-q", "--release", "--locked", "--target-dir", folder], cwd=sources, check=True)
        return folder / "release" / re.findall(r'^name = "(.*)"', (sources / "Cargo.toml").read_text(), re.M)[0]
    return sources / "main.py"


def build_programs(bugs: list[Bug], zoo: Path, folder: Path, with_race_detector: bool = False) -> dict[str, Path]:
    """Returns the executable of each program that `bugs` name."""
    return {program: build(zoo / program, folder / program, with_race_detector) for program in sorted({bug["program"] for bug in bugs})}


def read_bugs(sets: list[str], names: list[str]) -> list[Bug]:
    with open(ZOO / "bugs.tsv", newline="") as file:
        bugs = [bug for bug in csv.DictReader(file, delimiter="\t") if bug["set"] in sets]
    if unknown := set(names) - {bug["name"] for bug in bugs}:
        sys.exit(f"no bug {', '.join(sorted(unknown))} in the set {', '.join(sets)}; look it up in bugs.tsv, and add --set")
    return [bug for bug in bugs if bug["name"] in names or not names]


def bug_command(bench_cli: Path, words: list[str], bug: Bug, program: Path) -> list[str | Path]:
    faults = ["--nemesis", bug["nemesis"]] * (words[0] == "soak" or bug["nemesis"] != "none")
    return [bench_cli, *words, "--bin", program, "-w", bug["workload"], *faults, *bug["flags"].split(), "--", bug["node"]]


def build_edited(bugs: list[Bug], folder: Path) -> dict[str, Path]:
    """Builds a copy in which each file begins with two more lines."""
    copy = shutil.copytree(ZOO, folder / "sources", ignore=shutil.ignore_patterns("target"), dirs_exist_ok=True)
    for path in [*copy.rglob("*.go"), *copy.rglob("*.rs")]:
        path.write_text("\n\n" + path.read_text())
    return build_programs(bugs, copy, folder)


def check_plan(options: argparse.Namespace, bug: Bug, output: str) -> str:
    """Returns the exit statuses of the plan with the bug, after the edit, and without the bug."""
    plan = re.search(r"Replay: .* --replay (\S+)", output)
    if not plan:
        return "no plan"
    statuses = []
    for programs, name in [(options.programs, bug["name"]), (options.edited, bug["name"]), (options.programs, "")]:
        command = [options.bench_cli, "test", "-q", "--replay", plan[1], "--bin", programs[bug["program"]], "--", bug["node"]]
        statuses.append(subprocess.run(command, cwd=options.store, env={**os.environ, "BUG": name}, capture_output=True).returncode)
    is_sound = statuses[0] == statuses[1] in (1, 255) and statuses[2] == 0
    return f"plan {'sound' if is_sound else 'UNSOUND'} {statuses}"


def run(options: argparse.Namespace, bug: Bug, words: list[str], name: str) -> tuple[int, str]:
    """Runs a command of bench-cli with the bug called `name`, and returns its exit status and output."""
    command = bug_command(options.bench_cli, words, bug, options.programs[bug["program"]])
    environment = {**os.environ, "BUG": name, "GORACE": "halt_on_error=1"}
    done = subprocess.run(command, cwd=options.store, env=environment, stdout=subprocess.PIPE, text=True)
    return done.returncode, done.stdout


def soak(options: argparse.Namespace, bug: Bug) -> tuple[bool, str]:
    is_correct = options.method == "correct"
    limit = ["--runs", str(options.runs)] if is_correct else ["--for", f"{options.seconds}s"]
    status, output = run(options, bug, ["soak", *limit], "" if is_correct else bug["name"])
    if status > 1:
        sys.exit(f"soak ended with status {status} for {bug['name']}")
    summary = re.findall(r"^Run \d+ failed|^\d+ runs? passed|^\d+ nodes?, [^(]*[^( ]|held for \d+ ms at [^\s,]+", output, re.M)
    took = re.findall(r"after (\d[\w ]*s):$", output, re.M)[:1]
    plan = [check_plan(options, bug, output)] if status == 1 and options.method == "plans" else []
    return status == 1, "; ".join(summary[:3] + took + plan)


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
    parser.add_argument("--set", "--zoo", choices=SETS, default="first", help="the bugs of this set [default: first]")
    options = parser.parse_intermixed_args()
    bugs = read_bugs([options.set], options.names)
    if options.method == "race":
        bugs = [bug for bug in bugs if bug["program"].startswith("go/")]
    folder = options.bench_cli.parent / "zoo-builds"
    options.programs = build_programs(bugs, ZOO, folder, options.method == "race")
    if options.method == "plans":
        options.edited = build_edited(bugs, folder / "edited")
    if options.method == "correct":
        # The last bug of a node has the most faults.
        bugs = list({bug["node"]: {**bug, "name": bug["node"]} for bug in bugs}.values())

    measure = soak if options.method in ("soak", "plans", "correct") else repeat_test
    failures = 0
    with tempfile.TemporaryDirectory() as options.store, ThreadPoolExecutor(options.jobs) as pool:
        for bug, (has_failed, summary) in zip(bugs, pool.map(lambda bug: measure(options, bug), bugs)):
            print(f"{bug['name']:26} {bug['program']:17} {summary}", flush=True)
            failures += has_failed
    print(f"{failures} of {len(bugs)} failed.")
    sys.exit(options.method == "correct" and failures > 0)


if __name__ == "__main__":
    main()
