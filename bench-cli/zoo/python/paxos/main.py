#!/usr/bin/env python3
"""Maelstrom nodes with optional bugs. The first argument selects the node, and $BUG one bug of bugs.tsv."""

import sys

from datomic import Datomic
from node import serve
from paxos import Paxos

NODES = {"datomic": Datomic, "paxos": Paxos}

if __name__ == "__main__":
    if len(sys.argv) < 2 or sys.argv[1] not in NODES:
        sys.exit(f"usage: main.py {'|'.join(NODES)}")
    serve(NODES[sys.argv[1]])
