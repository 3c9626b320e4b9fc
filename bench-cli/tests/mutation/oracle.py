"""Judges the history.edn of a broadcast run with one client per node, without any of bench-cli's code."""

import re
from collections import defaultdict
from dataclasses import dataclass
from enum import IntEnum

STARTUP_NS = 1_000_000_000
# Of one function on one node. With more failures after the startup, the node keeps failing.
MAX_OCCASIONAL_FAILURES = 4


class Harm(IntEnum):
    HARMLESS = 0
    # The definition of a correct run allows either verdict, as for a single ignored request.
    BORDERLINE = 1
    BROKEN = 2


@dataclass(frozen=True, order=True)
class Finding:
    harm: Harm
    reason: str = ""


HARMLESS = Finding(Harm.HARMLESS)


@dataclass
class Operation:
    node: int
    function: str
    invoked_ns: int
    is_final: bool
    # The value of a broadcast, or the result of a read.
    values: set[str]
    is_ok: bool = False


def field(event: str, key: str) -> str:
    match = re.search(rf"[{{ ]:{re.escape(key)} (\[[^\]]*\]|[^,}}]*)", event)
    return match[1] if match else "nil"


def parse(history: str, node_count: int) -> list[Operation]:
    """Pairs the invocations of clients with their completions."""
    operations = []
    pending: dict[str, Operation] = {}
    for event in history.splitlines():
        process = field(event, "process")
        if process == ":nemesis":
            continue

        value = field(event, "value")
        values = set() if value == "nil" else set(value.strip("[]").split())
        if field(event, "type") == ":invoke":
            # After a timeout, a client's process number grows by the number of clients.
            node = int(process) % node_count
            is_final = field(event, "final?") == "true"
            pending[process] = Operation(node, field(event, "f")[1:], int(field(event, "time")), is_final, values)
            operations.append(pending[process])
        elif field(event, "type") == ":ok":
            operation = pending.pop(process)
            operation.is_ok = True
            operation.values = values
    return operations


def judge_reads(operations: list[Operation], node_count: int) -> Finding:
    broadcasts = [operation for operation in operations if operation.function == "broadcast"]
    sent = {value for broadcast in broadcasts for value in broadcast.values}
    acknowledged = {value for broadcast in broadcasts if broadcast.is_ok for value in broadcast.values}
    reads = [operation for operation in operations if operation.function == "read" and operation.is_ok]
    final_values = {read.node: read.values for read in reads if read.is_final}

    for node in range(node_count):
        if node not in final_values:
            return Finding(Harm.BROKEN, f"n{node} answered no final read")
        if missing := acknowledged - final_values[node]:
            return Finding(Harm.BROKEN, f"n{node} lacks {len(missing)} of {len(acknowledged)} acknowledged values")
        if invented := final_values[node] - sent:
            return Finding(Harm.BROKEN, f"n{node} has the value {min(invented)}, which nobody sent")

    if any(read.values - sent for read in reads):
        return Finding(Harm.BORDERLINE, "a read before the final ones has a value that nobody sent")
    return HARMLESS


def judge_failures(operations: list[Operation]) -> Finding:
    """Judges the operations of one function on one node, on a healthy network."""
    failed = [operation for operation in operations if not operation.is_ok]
    after_startup = [operation for operation in failed if operation.invoked_ns > STARTUP_NS]
    reason = f"n{operations[0].node} refused or ignored {len(failed)} of {len(operations)} {operations[0].function}s"

    # An ignored request blocks its client for seconds, so a short run may have only two of them.
    ends_with_failures = [operation.is_ok for operation in operations[-2:]] == [False, False]
    if ends_with_failures or len(after_startup) > MAX_OCCASIONAL_FAILURES:
        return Finding(Harm.BROKEN, reason)
    if after_startup or len(failed) > MAX_OCCASIONAL_FAILURES or not operations[-1].is_ok:
        return Finding(Harm.BORDERLINE, reason)
    return HARMLESS


def judge(history: str, node_count: int) -> Finding:
    """Returns the worst finding. A node that crashes is broken, because it answers no final read."""
    operations = parse(history, node_count)
    reads = judge_reads(operations, node_count)
    if reads.harm == Harm.BROKEN or ":process :nemesis" in history:
        return reads

    groups = defaultdict(list)
    for operation in operations:
        if not operation.is_final:
            groups[operation.node, operation.function].append(operation)
    return max([reads, *map(judge_failures, groups.values())])
