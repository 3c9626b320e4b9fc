// Command zoo runs one of several Maelstrom nodes. BUG names a mistake to switch on.
package main

import (
	"log"
	"os"
)

var activeBug = os.Getenv("BUG")

func bug(name string) bool { return activeBug == name }

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func main() {
	nodes := map[string]func(*Node){
		"raft":      startRaft,
		"paxos":     startPaxos,
		"broadcast": startBroadcast,
		"gset":      startGSet,
		"counter":   startCounter,
		"ids":       startIDs,
		"kafka":     startKafka,
		"txn":       startTxn,
	}
	if len(os.Args) < 2 || nodes[os.Args[1]] == nil {
		log.Fatal("usage: node raft|paxos|broadcast|gset|counter|ids|kafka|txn")
	}
	serve(nodes[os.Args[1]])
}
