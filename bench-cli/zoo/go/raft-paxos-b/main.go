// Command zoo runs the Maelstrom node named by its first argument. BUG selects one bug.
package main

import (
	"log"
	"os"
)

var selected = os.Getenv("BUG")

func bug(name string) bool { return selected == name }

var nodes = map[string]func(*Node){
	"raft":      startRaft,
	"paxos":     startPaxos,
	"broadcast": startBroadcast,
	"counter":   startCounter,
	"gset":      startGSet,
	"ids":       startIDs,
	"kafka":     startKafka,
	"txn":       startTxn,
}

func main() {
	if len(os.Args) < 2 || nodes[os.Args[1]] == nil {
		log.Fatal("usage: node raft|paxos|broadcast|counter|gset|ids|kafka|txn")
	}
	serve(nodes[os.Args[1]])
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func min(a, b int) int {
	if a < b {
		return a
	}
	return b
}

func max(a, b int) int {
	if a > b {
		return a
	}
	return b
}
