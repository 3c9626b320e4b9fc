package main

import (
	"sync"
	"time"
)

// Broadcast sends each neighbour what it has not acknowledged yet, in batches.
type Broadcast struct {
	n     *Node
	mu    sync.RWMutex
	seen  map[int]bool
	acked map[string]map[int]bool // by neighbour
}

func newBroadcast(n *Node) Handler {
	b := &Broadcast{n: n, seen: map[int]bool{}, acked: map[string]map[int]bool{}}
	go func() {
		for range time.Tick(100 * time.Millisecond) {
			for _, peer := range b.neighbours() {
				go b.gossip(peer)
			}
		}
	}()
	return b.handle
}

func (b *Broadcast) handle(m Msg) (Obj, error) {
	var req struct {
		Message  int
		Messages []int
		Topology map[string][]string
	}
	m.decode(&req)
	switch m.Head.Type {
	case "topology":
		b.mu.Lock()
		defer b.mu.Unlock()
		for _, peer := range req.Topology[b.n.ID] {
			b.acked[peer] = map[int]bool{}
		}
	case "broadcast":
		b.add(req.Message)
	case "gossip":
		b.add(req.Messages...)
		b.ack(m.Src, req.Messages)
	case "read":
		if bug == "broadcast-rlock-twice" {
			b.mu.RLock()
			defer b.mu.RUnlock()
		}
		return Obj{"messages": b.values()}, nil
	default:
		return nil, errUnsupported
	}
	return Obj{}, nil
}

func (b *Broadcast) gossip(peer string) {
	batch := b.missing(peer)
	if len(batch) == 0 {
		return
	}
	if _, err := b.n.rpc(peer, Obj{"type": "gossip", "messages": batch}); err == nil {
		b.ack(peer, batch)
	}
}

func (b *Broadcast) add(values ...int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, v := range values {
		b.seen[v] = true
	}
}

func (b *Broadcast) ack(peer string, values []int) {
	if bug == "broadcast-ack-rlock" {
		b.mu.RLock()
		defer b.mu.RUnlock()
	} else {
		b.mu.Lock()
		defer b.mu.Unlock()
	}
	if acked := b.acked[peer]; acked != nil {
		for _, v := range values {
			acked[v] = true
		}
	}
}

func (b *Broadcast) values() []int {
	b.mu.RLock()
	defer b.mu.RUnlock()
	values := make([]int, 0, len(b.seen))
	for v := range b.seen {
		values = append(values, v)
	}
	return values
}

func (b *Broadcast) missing(peer string) (values []int) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	for v := range b.seen {
		if !b.acked[peer][v] {
			values = append(values, v)
		}
	}
	return values
}

func (b *Broadcast) neighbours() (peers []string) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	for peer := range b.acked {
		peers = append(peers, peer)
	}
	return peers
}
