// Command zoo holds Maelstrom nodes. The first argument selects the node, BUG the planted bug.
package main

import (
	"log"
	"os"
)

var bug = os.Getenv("BUG")

func main() {
	nodes := map[string]func(*Node) Handler{
		"broadcast": newBroadcast,
		"counter":   newCounter,
		"ids":       newIDs,
		"kafka":     newKafka,
		"wal":       newWAL,
	}
	if len(os.Args) < 2 || nodes[os.Args[1]] == nil {
		log.Fatal("usage: zoo broadcast|counter|ids|kafka|wal")
	}
	serve(nodes[os.Args[1]])
}

func must(err error) {
	if err != nil {
		log.Panic(err)
	}
}

// syncDir makes creations and renames in dir durable.
func syncDir(dir string) {
	d, err := os.Open(dir)
	must(err)
	must(d.Sync())
	must(d.Close())
}
