"""lin-kv without a leader: each key is a CASPaxos register, and every node proposes and accepts."""

import random
import threading
import time
from queue import Empty, Queue
from typing import Any, Optional

from node import BUG, Body, Node, RequestError

MAX_ATTEMPTS = 5
MAX_BACKOFF = 0.05
PHASE_TIMEOUT = 0.4

Ballot = list[Any]  # [round, node id]
NO_BALLOT: Ballot = [0, ""]


class Acceptor:
    """Promises each ballot at most once, so a proposer that restarts cannot win the same ballot again."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.lock = threading.Lock()
        self.registers: dict[str, Body] = node.load("paxos", {})

    def handle(self, request: Body) -> Body:
        with self.lock:
            empty = {"promised": NO_BALLOT, "accepted": NO_BALLOT, "value": None}
            register = self.registers.setdefault(str(request["key"]), empty)
            if request["type"] == "prepare":
                ok = self.prepare(register, request["ballot"])
            else:
                ok = self.accept(register, request["ballot"], request["value"])
            return {
                "type": request["type"] + "_reply",
                "acceptor": self.node.id,
                "ballot": request["ballot"],
                "ok": ok,
                **register,
            }

    def prepare(self, register: Body, ballot: Ballot) -> bool:
        if ballot <= register["promised"]:
            return False
        register["promised"] = ballot
        # BUG paxos-promise-unsaved: the promise reaches the disk only with the next accepted value.
        if BUG != "paxos-promise-unsaved":
            self.node.save("paxos", self.registers)
        return True

    def accept(self, register: Body, ballot: Ballot, value: Optional[int]) -> bool:
        if ballot < register["promised"]:
            return False
        # BUG paxos-accept-no-promise: an acceptor that missed the prepare stays open to lower ballots.
        if BUG != "paxos-accept-no-promise":
            register["promised"] = ballot
        register.update(accepted=ballot, value=value)
        self.node.save("paxos", self.registers)
        return True


class Paxos:
    def __init__(self, node: Node) -> None:
        self.node = node
        self.acceptor = Acceptor(node)
        self.majority = (len(node.peers) + 1) // 2 + 1
        self.lock = threading.Lock()
        self.round = 0

    def handle(self, request: Body) -> Body:
        if request["type"] in ("prepare", "accept"):
            reply = self.acceptor.handle(request)
            self.observe(reply["promised"])
            return reply
        with self.node.inbox() as (msg_id, replies):
            for _ in range(MAX_ATTEMPTS):
                result = self.propose(request, msg_id, replies)
                if result is not None:
                    return result
                time.sleep(random.uniform(0, MAX_BACKOFF))
        raise RequestError(11, "no majority")

    def observe(self, ballot: Ballot) -> None:
        with self.lock:
            self.round = max(self.round, ballot[0])

    def new_ballot(self) -> Ballot:
        with self.lock:
            self.round += 1
            return [self.round, self.node.id]

    def propose(self, request: Body, msg_id: int, replies: Queue[Body]) -> Optional[Body]:
        """Run both phases. Return the client's reply, or None if the attempt had no effect."""
        header = {"msg_id": msg_id, "key": request["key"], "ballot": self.new_ballot()}
        promises = self.run_phase({**header, "type": "prepare"}, replies)
        if promises is None:
            return None
        old = max(promises, key=lambda promise: promise["accepted"])["value"]
        new, result = execute(request, old)
        # BUG paxos-read-one-phase: a read returns a value that perhaps only a minority has accepted.
        if BUG == "paxos-read-one-phase" and request["type"] == "read":
            return result
        if self.run_phase({**header, "type": "accept", "value": new}, replies) is not None:
            return result
        if request["type"] == "read":
            return None
        # Another proposer may still adopt the value, so a retry could apply the request twice.
        raise RequestError(13, "outcome unknown")

    def run_phase(self, request: Body, replies: Queue[Body]) -> Optional[list[Body]]:
        """Return the consenting replies of a majority, or None after a refusal or a timeout."""
        for peer in self.node.peers:
            self.node.send(peer, request)
        replies.put(self.acceptor.handle(request))
        deadline = time.monotonic() + PHASE_TIMEOUT
        consents: dict[str, Body] = {}
        while len(consents) < self.majority:
            try:
                reply = replies.get(timeout=max(0.0, deadline - time.monotonic()))
            except Empty:
                return None
            self.observe(reply["promised"])
            if reply["type"] != request["type"] + "_reply":
                continue
            # BUG paxos-stale-reply: a late reply to an earlier attempt counts for the current ballot.
            if reply["ballot"] != request["ballot"] and BUG != "paxos-stale-reply":
                continue
            if not reply["ok"]:
                return None
            consents[reply["acceptor"]] = reply
        return list(consents.values())


def execute(request: Body, value: Optional[int]) -> tuple[Optional[int], Body]:
    """Return the register's next value and the client's reply."""
    if request["type"] == "write":
        return request["value"], {"type": "write_ok"}
    if value is None:
        return value, {"type": "error", "code": 20, "text": "key does not exist"}
    if request["type"] == "read":
        return value, {"type": "read_ok", "value": value}
    if value != request["from"]:
        return value, {"type": "error", "code": 22, "text": "value differs"}
    return request["to"], {"type": "cas_ok"}
