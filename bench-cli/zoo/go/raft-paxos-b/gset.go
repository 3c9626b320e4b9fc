package main

import (
	"sort"
	"sync"
	"time"
)

// Each node pulls the whole set from each peer, again and again.
func startGSet(n *Node) {
	var mu sync.Mutex
	set := map[int]bool{}
	list := func(answer string) func(Msg) {
		return locked(&mu, func(m Msg) {
			all := []int{}
			for v := range set {
				all = append(all, v)
			}
			sort.Ints(all)
			n.reply(m, Body{"type": answer, "value": all})
		})
	}
	n.handlers["read"], n.handlers["pull"] = list("read_ok"), list("pull_ok")
	n.handlers["add"] = locked(&mu, func(m Msg) {
		set[decode[struct{ Element int }](m).Element] = true
		n.reply(m, Body{"type": "add_ok"})
	})
	merge := locked(&mu, func(m Msg) {
		for _, v := range decode[struct{ Value []int }](m).Value {
			set[v] = true
		}
	})
	for _, p := range n.peers {
		p := p
		every(500*time.Millisecond, func() {
			if m, ok := n.call(p, Body{"type": "pull"}, 400*time.Millisecond); ok {
				merge(m)
			}
		})
	}
}
