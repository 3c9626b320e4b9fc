// Command zoo runs one of several Maelstrom nodes. The first argument
// selects the node, and the environment variable BUG the active bug.
package main

import (
	"log"
	"os"
)

var activeBug = os.Getenv("BUG")

func bug(name string) bool { return activeBug == name }

func main() {
	nodes := map[string]func(*Node) Handler{
		"gossip": newGossip,
		"kafka":  newKafka,
		"ids":    newIDs,
		"paxos":  newPaxos,
	}
	if len(os.Args) < 2 || nodes[os.Args[1]] == nil {
		log.Fatal("usage: zoo gossip|kafka|ids|paxos")
	}
	run(nodes[os.Args[1]])
}
