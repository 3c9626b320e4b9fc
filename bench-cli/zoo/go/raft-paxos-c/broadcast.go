package main

import (
	"sync"
	"time"
)

// startBroadcast streams each node's log to its peers: new values at once, and
// periodically all that lies beyond the peer's cursor.
func startBroadcast(n *Node) {
	type batch struct {
		From, To int
		Values   []int
	}
	var mu sync.Mutex
	values := []int{}
	seen := map[int]bool{}
	cursor := map[string]int{}

	push := func(peer string, from int) {
		if from < len(values) {
			n.send(peer, Body{"type": "push", "from": from, "to": len(values), "values": values[from:]})
		}
	}
	learn := func(batch ...int) {
		from := len(values)
		for _, v := range batch {
			if !seen[v] {
				seen[v] = true
				values = append(values, v)
			}
		}
		for _, peer := range n.peers {
			push(peer, from)
		}
	}
	n.handlers["topology"] = func(m Msg) { n.reply(m, Body{"type": "topology_ok"}) }
	n.handlers["broadcast"] = locked(&mu, func(m Msg) {
		learn(decode[struct{ Message int }](m).Message)
		n.reply(m, Body{"type": "broadcast_ok"})
	})
	n.handlers["read"] = locked(&mu, func(m Msg) {
		n.reply(m, Body{"type": "read_ok", "messages": values})
	})
	n.handlers["push"] = locked(&mu, func(m Msg) {
		b := decode[batch](m)
		learn(b.Values...)
		n.send(m.Src, Body{"type": "pushed", "from": b.From, "to": b.To})
	})
	n.handlers["pushed"] = locked(&mu, func(m Msg) {
		b := decode[batch](m)
		// An acknowledgement says nothing about the batches before its own.
		if !bug("broadcast-ack-skips-gap") && b.From > cursor[m.Src] {
			return
		}
		if b.To > cursor[m.Src] {
			cursor[m.Src] = b.To
		}
	})
	every(150*time.Millisecond, func() {
		mu.Lock()
		defer mu.Unlock()
		for _, peer := range n.peers {
			push(peer, cursor[peer])
		}
	})
}
