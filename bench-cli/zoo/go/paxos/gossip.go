package main

import (
	"sync"
	"time"
)

const (
	gossipEvery   = 100 * time.Millisecond
	gossipTimeout = time.Second
	maxBatch      = 512
)

// gossip is a broadcast node. It sends what its clients give it to every peer
// in batches, until the peer acknowledges.
type gossip struct {
	node *Node

	mu      sync.RWMutex
	seen    map[int]bool
	unacked map[string][]int // by peer, oldest first
}

func newGossip(n *Node) Handler {
	g := &gossip{node: n, seen: map[int]bool{}, unacked: map[string][]int{}}
	for _, peer := range n.All {
		if peer != n.ID {
			go g.feed(peer)
		}
	}
	return g.handle
}

func (g *gossip) handle(m Message) (Body, error) {
	var req struct {
		Message  int
		Messages []int
	}
	m.Decode(&req)
	switch m.Type {
	case "topology":
		return Body{}, nil
	case "broadcast":
		g.mu.Lock()
		defer g.mu.Unlock()
		g.seen[req.Message] = true
		for _, peer := range g.node.All {
			if peer != g.node.ID {
				g.unacked[peer] = append(g.unacked[peer], req.Message)
			}
		}
		return Body{}, nil
	case "gossip":
		g.mu.Lock()
		defer g.mu.Unlock()
		for _, v := range req.Messages {
			g.seen[v] = true
		}
		return Body{}, nil
	case "read":
		return Body{"messages": g.values()}, nil
	}
	return nil, errNotSupported
}

func (g *gossip) values() []int {
	g.mu.RLock()
	seen := g.seen
	if bug("gossip-map-alias") {
		g.mu.RUnlock()
	} else {
		defer g.mu.RUnlock()
	}
	values := make([]int, 0, len(seen))
	for v := range seen {
		values = append(values, v)
	}
	return values
}

// backlog is the number of values that peer has not acknowledged.
func (g *gossip) backlog(peer string) int {
	g.mu.RLock()
	defer g.mu.RUnlock()
	return len(g.unacked[peer])
}

func (g *gossip) batch(peer string) []int {
	g.mu.RLock()
	defer g.mu.RUnlock()
	size := len(g.unacked[peer])
	if bug("gossip-nested-rlock") {
		size = g.backlog(peer)
	}
	if size > maxBatch {
		size = maxBatch
	}
	return append([]int(nil), g.unacked[peer][:size]...)
}

// feed keeps one peer up to date.
func (g *gossip) feed(peer string) {
	for {
		time.Sleep(gossipEvery)
		if g.backlog(peer) == 0 {
			continue
		}
		batch := g.batch(peer)
		if g.node.Call(peer, Body{"type": "gossip", "messages": batch}, nil, gossipTimeout) != nil {
			continue
		}
		g.mu.Lock()
		g.unacked[peer] = g.unacked[peer][len(batch):]
		g.mu.Unlock()
	}
}
