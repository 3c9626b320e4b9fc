#!/usr/bin/env python3
"""Sweeps mutants of broadcast nodes in Go, and compares each result with what oracle.py finds in the histories.
Fails if a broken mutant passes, or a harmless one fails."""

import argparse
import csv
import itertools
import json
import os
import random
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from oracle import HARMLESS, Finding, Harm, judge

HERE = Path(__file__).resolve().parent
EXAMPLES = HERE.parents[1] / "examples"
SWEEP = "sweep --challenge 3e --engine simulated --answer-only --no-plots --keep all --jobs 1 --out sweep"
LONG_RECOVERY_S = "120"
MAX_COMMAND_SECONDS = 180
NO_VERDICT = "no verdict"
RESULTS = ["passed", "missed", "failed", NO_VERDICT]
# For each flag that repeats a run, its column in all-runs.csv and the column's unit.
REPLAY_FLAGS = {
    "--batch-timeout": ("batch_timeout_ms", "ms"),
    "--latency": ("latency_ms", "ms"),
    "--nemesis": ("nemesis", ""),
    "--nemesis-interval": ("nemesis_interval_s", "s"),
    "--node-count": ("node_count", ""),
    "--rate": ("rate", ""),
    "--recovery": ("recovery_s", "s"),
    "--seed": ("seed", ""),
    "--time-limit": ("time_limit_s", "s"),
    "--topology": ("topology", ""),
}

Row = dict[str, str]


@dataclass
class Project:
    sources: Path
    vary: str
    node_count: int = 5
    rate: int = 30
    time_limit: int = 6


@dataclass
class Mutation:
    """An entry in the output of mutate.go."""

    kind: str
    file: str
    line: int
    start: int
    end: int
    prefix: str
    suffix: str


@dataclass
class Scope:
    """The constants of scope.go."""

    node: str = ""
    execution: int = 0
    one_start_in: int = 1

    def __str__(self) -> str:
        if self.one_start_in > 1:
            return f"in one start of a node in {self.one_start_in}"
        return f"on {self.node or 'all nodes'}" + (f", only in execution {self.execution}" if self.execution else "")


@dataclass
class Outcome:
    folder: Path
    description: str
    finding: Finding
    result: str
    reason: str

    def is_wrong(self) -> bool:
        return (self.finding.harm, self.result) in [(Harm.BROKEN, "passed"), (Harm.HARMLESS, "failed")]

    def needs_review(self) -> bool:
        is_understated = self.finding.harm == Harm.BROKEN and self.result == "missed"
        return self.is_wrong() or is_understated or self.result == NO_VERDICT or self.finding.harm == Harm.BORDERLINE

    def __str__(self) -> str:
        evidence = f" ({self.finding.reason})" if self.finding.reason else ""
        harm = self.finding.harm.name.lower()
        return f"{self.folder.name}: {self.description}\n  oracle: {harm}{evidence}; sweep: {self.result} ({self.reason})"


@dataclass
class Variant:
    """A mutant or the original. Its folder has the code in `node`, the `sweep`, the replays and `commands.log`."""

    bench_cli: Path
    project: Project
    folder: Path
    seed: int
    description: str = "no mutation"

    def copy_sources(self, scope: Scope) -> None:
        shutil.copytree(self.project.sources, self.folder / "node", ignore=shutil.ignore_patterns(".git"))

        code = (HERE / "scope.go").read_text()
        code = replace_once(code, 'mutationNode = ""', f'mutationNode = "{scope.node}"')
        code = replace_once(code, "mutationExecution = 0", f"mutationExecution = {scope.execution}")
        code = replace_once(code, "mutationOneStartIn = 1", f"mutationOneStartIn = {scope.one_start_in}")
        # Go initialises files in the order of their names, and the node's variables may refer to os.Stdin.
        (self.folder / "node/0_scope.go").write_text(code)

    def mutate(self, mutation: Mutation, scope: Scope) -> None:
        self.copy_sources(scope)

        path = self.folder / "node" / Path(mutation.file).name
        code = path.read_bytes()
        target = code[mutation.start : mutation.end].decode()
        path.write_bytes(code[: mutation.start] + (mutation.prefix + target + mutation.suffix).encode() + code[mutation.end :])
        self.description = f"{mutation.kind} `{target.splitlines()[0]}` at {path.name}:{mutation.line} {scope}"

    def execute(self, arguments: list[str], directory: Path) -> int:
        """Runs bench-cli on this variant, and returns the exit status."""
        command = [str(self.bench_cli), *arguments, "--source", str(self.folder / "node"), "--vary", self.project.vary]
        with open(self.folder / "commands.log", "a") as log:
            print(f"$ cd {shlex.quote(str(directory))} && {shlex.join(command)}", file=log, flush=True)
            # SIGTERM comes first, so that bench-cli can end its nodes.
            limited = ["timeout", "--foreground", "--kill-after=10", str(MAX_COMMAND_SECONDS), *command]
            return subprocess.run(limited, cwd=directory, stdin=subprocess.DEVNULL, stdout=log, stderr=log, check=False).returncode

    def sweep(self) -> tuple[str, str]:
        """Returns the result and its reason."""
        size = f"--node-count {self.project.node_count} --rate {self.project.rate} --time-limit {self.project.time_limit}"
        status = self.execute([*SWEEP.split(), *size.split(), "--seed", str(self.seed)], self.folder)

        path = self.folder / "sweep/answer.json"
        answers = json.loads(path.read_text()) if path.exists() else []
        if not answers:
            return NO_VERDICT, f"no answer, exit status {status}"
        result = NO_VERDICT if answers[0]["result"] == "undecided" else answers[0]["result"]
        return result, f"{answers[0]['reason']}, exit status {status}"

    def runs(self) -> list[Row]:
        """Returns the sweep's runs except for forecasts, which measure a different program."""
        path = self.folder / "sweep/all-runs.csv"
        if not path.exists():
            return []
        with open(path, newline="") as file:
            return [run for run in csv.DictReader(file) if not run["forecast"]]

    def stored_file(self, run: Row, name: str) -> Path | None:
        return newest_file((self.folder / "sweep" / run["log"]).parent, name) if run["log"] else None

    def replay(self, run: Row, plan: Path | None = None) -> Finding:
        """Makes a run with the settings and seed of `run`, and judges its history."""
        arguments = ["test", "--workload", "broadcast", "--quiet"]
        for flag, (column, unit) in REPLAY_FLAGS.items():
            if run[column]:
                arguments += [flag, run[column].removesuffix(".0") + unit]
        if plan:
            arguments += ["--replay", str(plan)]

        directory = Path(tempfile.mkdtemp(prefix="replay-", dir=self.folder))
        self.execute(arguments, directory)
        if not (directory / "store").exists():
            sys.exit(f"could not start a replay; see {self.folder / 'commands.log'}")

        history = newest_file(directory, "history.edn")
        return judge(history.read_text() if history else "", self.project.node_count)

    def judge_run(self, run: Row) -> Finding:
        if history := self.stored_file(run, "history.edn"):
            return judge(history.read_text(), self.project.node_count)
        # Even with --keep all, a sweep deletes the short runs that it has accepted.
        return self.replay(run, self.stored_file(run, "plan.txt"))

    def run_as_written(self) -> Row:
        """Returns a full-length run without faults, at the timeout in the code."""
        for run in self.runs():
            if run["purpose"] in ["grid", "as-written"]:
                return run
        sys.exit(f"the sweep did not measure the node as it is written; see {self.folder / 'commands.log'}")


def newest_file(directory: Path, name: str) -> Path | None:
    return max(directory.glob(f"store/broadcast/[0-9]*/{name}"), default=None)


def replace_once(code: str, old: str, new: str) -> str:
    if code.count(old) != 1:
        sys.exit(f"expected {old!r} once in the Go code, but found it {code.count(old)} times; update {__file__}")
    return code.replace(old, new)


def judge_apart_from_timeout(mutant: Variant, original: Variant, run: Row) -> Finding:
    """Judges a run, and excuses a failure that the tried timeout explains.
    A correct run at another timeout is no excuse, because it may have been lucky."""
    finding = mutant.judge_run(run)
    if finding.harm != Harm.BROKEN:
        return finding

    plan = mutant.stored_file(run, "plan.txt")
    is_tried_value = run["batch_timeout_ms"] not in ["", original.run_as_written()["batch_timeout_ms"]]
    evidence = f"{finding.reason}, in the {run['purpose']} run with seed {run['seed']}"
    if not is_tried_value:
        return Finding(Harm.BROKEN, evidence)
    if original.replay(run, plan).harm == Harm.BROKEN:
        return HARMLESS

    # A longer recovery proves something only if the seed reproduces the failure.
    recovered = mutant.replay(run | {"recovery_s": LONG_RECOVERY_S}, plan)
    if recovered.harm != Harm.BROKEN and mutant.replay(run, plan).harm == Harm.BROKEN:
        return recovered
    return Finding(Harm.BROKEN, f"{evidence} at {run['batch_timeout_ms']} ms")


def examine(mutant: Variant, original: Variant) -> Outcome:
    result, reason = mutant.sweep()

    runs = mutant.runs()
    # A sweep records no run of a node that does not start.
    finding = HARMLESS if runs else mutant.replay(original.run_as_written())
    for run in runs:
        finding = max(finding, judge_apart_from_timeout(mutant, original, run))
        if finding.harm == Harm.BROKEN:
            break
    return Outcome(mutant.folder, mutant.description, finding, result, reason)


def ensure_passes(original: Variant) -> None:
    """Checks the node, scope.go and the oracle together, before any mutant is blamed."""
    original.copy_sources(Scope("n0"))
    outcome = examine(original, original)
    if outcome.result != "passed" or outcome.finding != HARMLESS:
        sys.exit(f"{outcome}\nthe node must pass without a mutation; see {original.folder / 'commands.log'}")


def draw_mutants(original: Variant, count: int) -> list[Variant]:
    """Takes the three scopes in turn, and adds a third as many mutants that depend on chance.
    A larger `count` only adds mutants, so a name and a seed identify a mutant."""
    project = original.project
    files = sorted(str(path) for path in project.sources.glob("*.go") if not path.name.endswith("_test.go"))
    listing = subprocess.check_output(["go", "run", "mutate.go", "--", *files], cwd=HERE)
    mutations = [Mutation(**entry) for entry in json.loads(listing)]

    generator = random.Random(f"{project.sources.name} {original.seed}")
    orders = [generator.sample(mutations, len(mutations)) for _ in range(3)]
    mutants = []
    for index, mutation in enumerate(itertools.islice(itertools.chain(*zip(*orders, strict=True)), count)):
        node = f"n{generator.randrange(project.node_count)}"
        scope = [Scope(), Scope(node), Scope(node, generator.choice([1, 1, 3, 10]))][index % 3]
        folder = original.folder.with_name(f"{project.sources.name}-{index + 1}")
        mutant = Variant(original.bench_cli, project, folder, generator.randrange(2**32))
        mutant.mutate(mutation, scope)
        mutants.append(mutant)

    generator = random.Random(f"{project.sources.name} {original.seed} by chance")
    for index, mutation in enumerate(generator.sample(mutations, len(mutations))[: count // 3]):
        folder = original.folder.with_name(f"{project.sources.name}-chance-{index + 1}")
        mutant = Variant(original.bench_cli, project, folder, generator.randrange(2**32))
        # About one run in six then has a mutated node.
        mutant.mutate(mutation, Scope(one_start_in=6 * project.node_count))
        mutants.append(mutant)
    return mutants


def write_project(folder: Path, code: str, timeout: str) -> Project:
    folder.mkdir(parents=True)
    (folder / "main.go").write_text(code)
    (folder / "go.mod").write_text("module node\n\ngo 1.19\n")
    line = code[: code.index(timeout)].count("\n") + 1
    return Project(folder, f"main.go:{line}")


def write_examples(folder: Path) -> list[Project]:
    """Copies the examples, with the fixes that docs/walkthrough.md makes to its node."""
    walkthrough = (EXAMPLES / "walkthrough/main.go").read_text()
    for old, new in [
        ('send(peer, object{"type": "values", "values": []int{body.Message}})', "outbox[peer][body.Message] = true"),
        ("func handle(request message) {", "func handle(request message) {\n\tmu.Lock()\n\tdefer mu.Unlock()"),
    ]:
        walkthrough = replace_once(walkthrough, old, new)

    return [
        write_project(folder / "broadcast", (EXAMPLES / "nodes/broadcast.go").read_text(), "300 * time.Millisecond"),
        write_project(folder / "walkthrough", walkthrough, "const interval"),
    ]


def parse_project(text: str) -> Project:
    parser = argparse.ArgumentParser(prog="--project", add_help=False, argument_default=argparse.SUPPRESS)
    parser.add_argument("sources", metavar="FOLDER", type=absolute_path)
    parser.add_argument("--vary", required=True)
    for flag in ["--node-count", "--rate", "--time-limit"]:
        parser.add_argument(flag, type=int)
    return Project(**vars(parser.parse_args(shlex.split(text))))


def absolute_path(text: str) -> Path:
    if not Path(text).exists():
        raise argparse.ArgumentTypeError(f"{text} does not exist")
    return Path(text).resolve()


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bench_cli", type=absolute_path, help="the program to test")
    parser.add_argument(
        "--project",
        type=parse_project,
        action="append",
        metavar="'FOLDER --vary CONSTANT'",
        help="a Go module with package main at its root, to mutate instead of the examples; "
        "also takes --node-count, --rate and --time-limit; repeatable",
    )
    parser.add_argument("--count", type=int, default=24, help="mutants of each node (default: %(default)s)")
    parser.add_argument("--only", nargs="+", metavar="NAME", help="sweep only these mutants of the sample, such as broadcast-7")
    # The default sample includes two mutants that are easy to miss: one node ignores reads, or never acknowledges a broadcast.
    parser.add_argument("--seed", type=int, default=22, help="seed of the sample and the sweeps (default: %(default)s)")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="concurrent sweeps (default: one per core)")
    return parser.parse_args()


def print_summary(outcomes: list[Outcome]) -> None:
    counts = Counter((outcome.finding.harm, outcome.result) for outcome in outcomes)
    print(f"\n{'':10}" + "".join(f"{result:>12}" for result in RESULTS))
    for harm in Harm:
        print(f"{harm.name.lower():10}" + "".join(f"{counts[harm, result]:12}" for result in RESULTS))

    for outcome in filter(Outcome.needs_review, outcomes):
        print(f"\n{'WRONG' if outcome.is_wrong() else 'Review'} {outcome}\n  kept in {outcome.folder}")


def main() -> int:
    options = parse_options()
    folder = Path(tempfile.mkdtemp(prefix="mutation-"))

    outcomes = []
    for index, project in enumerate(options.project or write_examples(folder / "examples")):
        original = Variant(options.bench_cli, project, folder / str(index + 1) / "original", options.seed)
        mutants = [mutant for mutant in draw_mutants(original, options.count) if not options.only or mutant.folder.name in options.only]
        if not mutants:
            continue
        ensure_passes(original)

        with ThreadPoolExecutor(options.jobs) as pool:
            for outcome in pool.map(partial(examine, original=original), mutants):
                print(outcome, flush=True)
                outcomes.append(outcome)
                if not outcome.needs_review():
                    shutil.rmtree(outcome.folder)

    if not any(outcome.needs_review() for outcome in outcomes):
        shutil.rmtree(folder)
    if not outcomes:
        sys.exit("no mutant was selected; check --project, --count and --only")

    print_summary(outcomes)
    return int(any(outcome.is_wrong() for outcome in outcomes))


if __name__ == "__main__":
    sys.exit(main())
