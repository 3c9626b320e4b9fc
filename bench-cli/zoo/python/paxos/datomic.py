"""txn-list-append on lin-kv: lists are immutable chunks, and a transaction swaps the root that names them."""

from typing import Any

from node import BUG, Body, Node, RequestError

STORE = "lin-kv"

Root = dict[str, str]  # chunk id by key


class Datomic:
    def __init__(self, node: Node) -> None:
        self.node = node
        self.chunks: dict[str, list[int]] = {}
        self.last_root: Root = {}

    def handle(self, request: Body) -> Body:
        root = self.read_root()
        changed: dict[str, list[int]] = {}
        results: list[list[Any]] = []
        for function, key, argument in request["txn"]:
            name = str(key)
            values = changed[name] if name in changed else self.read_list(root, name)
            if function == "append":
                changed[name] = values + [argument]
                results.append([function, key, argument])
            else:
                results.append([function, key, values or None])
        if changed:
            self.commit(root, {name: self.write_chunk(values) for name, values in changed.items()})
        return {"type": "txn_ok", "txn": results}

    def read_root(self) -> Root:
        try:
            root: Root = self.node.call(STORE, {"type": "read", "key": "root"})["value"]
        except RequestError as error:
            if error.code != 20:
                raise
            root = {}
        self.last_root = root
        return root

    def read_list(self, root: Root, name: str) -> list[int]:
        if name not in root:
            return []
        chunk_id = root[name]
        if chunk_id not in self.chunks:
            self.chunks[chunk_id] = self.node.call(STORE, {"type": "read", "key": chunk_id})["value"]
        return self.chunks[chunk_id]

    def write_chunk(self, values: list[int]) -> str:
        chunk_id = f"{self.node.id}-{self.node.new_id()}"
        self.node.call(STORE, {"type": "write", "key": chunk_id, "value": values})
        self.chunks[chunk_id] = values
        return chunk_id

    def commit(self, root: Root, changes: Root) -> None:
        # BUG datomic-shared-root: another thread may have refreshed the root since this transaction read it.
        if BUG == "datomic-shared-root":
            root = self.last_root
        swap = {"key": "root", "from": root, "to": {**root, **changes}, "create_if_not_exists": True}
        try:
            self.node.call(STORE, {"type": "cas", **swap})
        except RequestError as error:
            if error.code == 22:
                raise RequestError(30, "the root has changed") from None
            raise
