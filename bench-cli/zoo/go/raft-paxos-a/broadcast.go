package main

import (
	"sync"
	"time"
)

// The node that gets a value from a client delivers it to every peer, in batches.
func startBroadcast(n *node) {
	var mu sync.Mutex
	seen, values := map[int]bool{}, []int{}
	outbox := map[string][]int{}
	learn := func(v int) {
		if !seen[v] {
			seen[v], values = true, append(values, v)
		}
	}
	n.handlers["topology"] = func(message) obj { return obj{} }
	n.handlers["broadcast"] = func(m message) obj {
		v := parse[struct{ Message int }](m.Body).Message
		mu.Lock()
		defer mu.Unlock()
		learn(v)
		for _, p := range n.peers {
			outbox[p] = append(outbox[p], v)
		}
		return obj{}
	}
	n.handlers["gossip"] = func(m message) obj {
		mu.Lock()
		defer mu.Unlock()
		for _, v := range parse[struct{ Values []int }](m.Body).Values {
			learn(v)
		}
		return obj{}
	}
	n.handlers["read"] = func(message) obj {
		mu.Lock()
		defer mu.Unlock()
		return obj{"messages": append([]int{}, values...)}
	}
	for _, p := range n.peers {
		go func(p string) {
			for range time.Tick(200 * time.Millisecond) {
				mu.Lock()
				batch := outbox[p]
				if bug("broadcast-requeue-overwrite") {
					outbox[p] = nil
				}
				mu.Unlock()
				if len(batch) == 0 {
					continue
				}
				_, ok := n.call(p, obj{"type": "gossip", "values": batch}, 150*time.Millisecond)
				mu.Lock()
				queued := outbox[p]
				if !bug("broadcast-requeue-overwrite") {
					if ok {
						outbox[p] = queued[len(batch):]
					}
				} else if !ok {
					mu.Unlock()
					retry := append(append([]int{}, batch...), queued...) // copy outside the lock
					mu.Lock()
					outbox[p] = retry
				}
				mu.Unlock()
			}
		}(p)
	}
}
