package main

import (
	"sort"
	"sync"
	"time"
)

const gossipInterval = 200 * time.Millisecond

// Broadcast sends its clients' values to every peer in batches, until the peer acknowledges them.
type Broadcast struct {
	node    *Node
	mu      sync.Mutex
	seen    intSet
	batch   []int             // values from clients since the last round
	unacked map[string]intSet // by peer
}

type intSet map[int]bool

func (s intSet) add(values ...int) {
	for _, value := range values {
		s[value] = true
	}
}

func (s intSet) sorted() []int {
	values := make([]int, 0, len(s))
	for value := range s {
		values = append(values, value)
	}
	sort.Ints(values)
	return values
}

func newBroadcast(node *Node) Handler {
	b := &Broadcast{node: node, seen: intSet{}, unacked: map[string]intSet{}}
	for _, peer := range node.Peers {
		b.unacked[peer] = intSet{}
	}
	go func() {
		for range time.Tick(gossipInterval) {
			b.gossip()
		}
	}()
	return b.handle
}

func (b *Broadcast) handle(message Message) {
	var body struct {
		Message  int
		Messages []int
	}
	message.Decode(&body)
	b.mu.Lock()
	defer b.mu.Unlock()
	switch message.Type {
	case "topology":
		b.node.Reply(message, Object{"type": "topology_ok"})
	case "broadcast":
		b.seen.add(body.Message)
		b.batch = append(b.batch, body.Message)
		b.node.Reply(message, Object{"type": "broadcast_ok"})
	case "read":
		b.node.Reply(message, Object{"type": "read_ok", "messages": b.seen.sorted()})
	case "gossip":
		b.seen.add(body.Messages...)
		b.node.Send(message.Src, Object{"type": "gossip_ok", "messages": body.Messages})
	case "gossip_ok":
		for _, value := range body.Messages {
			delete(b.unacked[message.Src], value)
		}
	}
}

func (b *Broadcast) gossip() {
	b.mu.Lock()
	batch := b.batch
	outgoing := map[string][]int{}
	for peer, values := range b.unacked {
		values.add(batch...)
		outgoing[peer] = values.sorted()
	}
	if bug != "broadcast-late-reset" {
		b.batch = nil
	}
	b.mu.Unlock()

	for _, peer := range b.node.Peers {
		if len(outgoing[peer]) > 0 {
			b.node.Send(peer, Object{"type": "gossip", "messages": outgoing[peer]})
		}
	}
	// BUG broadcast-late-reset: the reset also discards values that arrived while the batch was being sent.
	if bug == "broadcast-late-reset" && len(batch) > 0 {
		b.mu.Lock()
		b.batch = nil
		b.mu.Unlock()
	}
}
