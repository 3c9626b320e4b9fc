package main

import "sync"

// startTxn is a single-node store that runs transactions serially and commits them in groups.
func startTxn(n *Node) {
	type write struct{ Key, Value int }
	var mu sync.Mutex
	lists := map[int][]int{}
	wal := openWAL(n.id, func(writes []write) {
		for _, w := range writes {
			lists[w.Key] = append(lists[w.Key], w.Value)
		}
	})
	n.handlers["txn"] = func(m Msg) {
		txn := decode[struct{ Txn [][]any }](m).Txn
		var writes []write
		mu.Lock()
		for _, op := range txn {
			key := int(op[1].(float64))
			if op[0] == "r" {
				op[2] = append([]int(nil), lists[key]...)
				continue
			}
			value := int(op[2].(float64))
			lists[key] = append(lists[key], value)
			writes = append(writes, write{key, value})
		}
		if len(writes) > 0 {
			wal.add(writes)
		}
		mu.Unlock()
		// Readers wait too: what they saw may not be durable yet.
		wal.flush()
		n.reply(m, Body{"type": "txn_ok", "txn": txn})
	}
}
