package main

import (
	"sync"
	"time"
)

// outbox holds the values that one peer has not acknowledged.
type outbox struct {
	acked   int // position of queue[0] in the stream to this peer
	queue   []int
	retryAt time.Time
}

// Each node sends the values of its own clients to all others, in batches.
func startBroadcast(n *Node) {
	var mu sync.Mutex
	seen, all := map[int]bool{}, []int{}
	boxes := map[string]*outbox{}
	for _, p := range n.peers {
		boxes[p] = &outbox{}
	}
	add := func(v int) {
		if !seen[v] {
			seen[v] = true
			all = append(all, v)
		}
	}
	type batch struct {
		Start, Count int
		Values       []int
	}
	n.handlers["topology"] = func(m Msg) { n.reply(m, Body{"type": "topology_ok"}) }
	n.handlers["read"] = locked(&mu, func(m Msg) { n.reply(m, Body{"type": "read_ok", "messages": all}) })
	n.handlers["broadcast"] = locked(&mu, func(m Msg) {
		v := decode[struct{ Message int }](m).Message
		add(v)
		for _, box := range boxes {
			box.queue = append(box.queue, v)
		}
		n.reply(m, Body{"type": "broadcast_ok"})
	})
	n.handlers["batch"] = locked(&mu, func(m Msg) {
		b := decode[batch](m)
		for _, v := range b.Values {
			add(v)
		}
		n.send(m.Src, Body{"type": "receipt", "start": b.Start, "count": len(b.Values)})
	})
	n.handlers["receipt"] = locked(&mu, func(m Msg) {
		b, box := decode[batch](m), boxes[m.Src]
		done := b.Start + b.Count - box.acked
		if bug("broadcast-double-ack") {
			done = min(b.Count, len(box.queue))
		}
		if done > 0 {
			box.queue, box.acked, box.retryAt = box.queue[done:], box.acked+done, time.Time{}
		}
	})
	every(100*time.Millisecond, func() {
		mu.Lock()
		defer mu.Unlock()
		for _, p := range n.peers {
			if box := boxes[p]; len(box.queue) > 0 && time.Now().After(box.retryAt) {
				box.retryAt = time.Now().Add(750 * time.Millisecond)
				n.send(p, Body{"type": "batch", "start": box.acked, "values": box.queue})
			}
		}
	})
}
