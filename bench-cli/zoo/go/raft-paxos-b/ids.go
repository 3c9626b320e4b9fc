package main

import (
	"fmt"
	"sync"
	"time"
)

// An id is the node, a millisecond, and a sequence number within that millisecond.
func startIDs(n *Node) {
	var mu sync.Mutex
	var last, sequence int64
	boot := time.Now()
	// Monotonic, so that setting the wall clock back repeats no id.
	millis := func() int64 { return boot.UnixMilli() + time.Since(boot).Milliseconds() }
	n.handlers["generate"] = func(m Msg) {
		var now int64
		if bug("ids-stale-timestamp") {
			now = millis()
			mu.Lock()
		} else {
			mu.Lock()
			now = millis()
		}
		if now == last {
			sequence++
		} else {
			last, sequence = now, 0
		}
		id := fmt.Sprintf("%s-%d-%d", n.id, now, sequence)
		mu.Unlock()
		n.reply(m, Body{"type": "generate_ok", "id": id})
	}
}
