package main

import (
	"sync"
	"time"
)

// A grow-only counter: one total for each node, merged by maximum.
func startCounter(n *node) {
	var mu sync.Mutex
	totals, path := map[string]int{}, n.path(".counter")
	load(path, &totals)
	// update saves the totals if change says that it changed them.
	update := func(change func() bool) {
		mu.Lock()
		if !change() {
			mu.Unlock()
			return
		}
		snapshot := encode(totals)
		if bug("counter-stale-snapshot") {
			mu.Unlock() // the disk is slow, and the snapshot is a copy
		} else {
			defer mu.Unlock()
		}
		replace(path, snapshot)
	}
	n.handlers["add"] = func(m message) obj {
		delta := parse[struct{ Delta int }](m.Body).Delta
		update(func() bool {
			totals[n.id] += delta
			return delta != 0
		})
		return obj{}
	}
	n.handlers["merge"] = func(m message) obj {
		theirs := parse[struct{ Totals map[string]int }](m.Body).Totals
		update(func() (changed bool) {
			for id, total := range theirs {
				if total > totals[id] {
					totals[id], changed = total, true
				}
			}
			return changed
		})
		return nil
	}
	n.handlers["read"] = func(message) obj {
		mu.Lock()
		defer mu.Unlock()
		sum := 0
		for _, total := range totals {
			sum += total
		}
		return obj{"value": sum}
	}
	go func() {
		for range time.Tick(500 * time.Millisecond) {
			mu.Lock()
			for _, p := range n.peers {
				n.send(p, obj{"type": "merge", "totals": totals})
			}
			mu.Unlock()
		}
	}()
}
