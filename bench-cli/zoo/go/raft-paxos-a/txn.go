package main

import (
	"fmt"
	"sync"
	"time"
)

const kvTimeout = 500 * time.Millisecond

// The database is one value in lin-kv, and a transaction one compare-and-set.
func startTxn(n *node) {
	seedRandom(n.id)
	var mu sync.Mutex // this node's transactions need not compete with each other
	n.handlers["txn"] = func(m message) obj {
		mu.Lock()
		defer mu.Unlock()
		for try := 0; try < 10; try++ {
			if reply := attempt(n, parse[struct{ Txn [][3]any }](m.Body).Txn); reply != nil {
				return reply
			}
			time.Sleep(jitter(10 * time.Millisecond))
		}
		return fail(errConflict)
	}
}

// attempt returns nil if the transaction should run again.
func attempt(n *node, txn [][3]any) obj {
	m, ok := n.call("lin-kv", obj{"type": "read", "key": "db"}, kvTimeout)
	if !ok {
		return nil
	}
	before := "{}"
	if m.head.Type == "read_ok" {
		before = parse[struct{ Value string }](m.Body).Value
	} else if m.head.Code != errNoKey {
		return nil
	}
	db, wrote := parse[map[string][]any]([]byte(before)), false
	for i, op := range txn {
		if key := fmt.Sprint(op[1]); op[0] == "append" {
			db[key], wrote = append(db[key], op[2]), true
		} else {
			txn[i][2] = db[key]
		}
	}
	if !wrote {
		return obj{"txn": txn}
	}
	m, ok = n.call("lin-kv", obj{"type": "cas", "key": "db", "from": before, "to": string(encode(db)),
		"create_if_not_exists": true}, kvTimeout)
	switch {
	case m.head.Type == "cas_ok":
		return obj{"txn": txn}
	case ok && m.head.Code == errPrecondition, bug("txn-retry-after-timeout"):
		return nil
	}
	return fail(errTimeout) // the write may have happened
}
