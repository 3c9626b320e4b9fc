"""Forwards each new value to its other neighbours, and repeats it until they acknowledge it."""
import asyncio
import json
import sys
from typing import Any

RETRY_SECONDS = 1.0


class Node:
    def __init__(self) -> None:
        self.name = ""
        self.neighbours: list[str] = []
        self.values: set[int] = set()
        self.unacknowledged: set[int] = set()
        self.last_id = 0

    def send(self, dest: str, body: dict[str, Any]) -> None:
        print(json.dumps({"src": self.name, "dest": dest, "body": body}), flush=True)

    def forward(self, peer: str, value: int, msg_id: int) -> None:
        if msg_id in self.unacknowledged:
            self.send(peer, {"type": "broadcast", "message": value, "msg_id": msg_id})
            asyncio.get_running_loop().call_later(RETRY_SECONDS, self.forward, peer, value, msg_id)

    def learn(self, value: int, src: str) -> None:
        self.values.add(value)
        for peer in self.neighbours:
            if peer != src:
                self.last_id += 1
                self.unacknowledged.add(self.last_id)
                self.forward(peer, value, self.last_id)

    def handle(self, src: str, body: dict[str, Any]) -> None:
        kind = body["type"]
        if kind == "broadcast_ok":
            self.unacknowledged.discard(body["in_reply_to"])
            return

        reply = {"type": kind + "_ok", "in_reply_to": body["msg_id"]}
        if kind == "init":
            self.name = body["node_id"]
        elif kind == "topology":
            self.neighbours = body["topology"][self.name]
        elif kind == "read":
            reply["messages"] = list(self.values)
        elif body["message"] not in self.values:
            self.learn(body["message"], src)
        self.send(src, reply)


async def main() -> None:
    lines = asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)

    node = Node()
    async for line in lines:
        message = json.loads(line)
        node.handle(message["src"], message["body"])


asyncio.run(main())
