package main

import (
	"math/rand"
	"sync"
	"time"
)

const (
	phaseTimeout = 500 * time.Millisecond
	maxRounds    = 5
)

// register is an acceptor's state for one key.
type register struct {
	Promised int  `json:"promised"`
	Accepted int  `json:"accepted"`
	Value    *int `json:"value"`
}

type vote struct {
	OK    bool
	State register
}

// paxos serves lin-kv from quorum registers in memory, as in CASPaxos.
type paxos struct {
	node  *Node
	index int

	mu        sync.Mutex
	highest   int // the highest ballot seen
	registers map[int]register
}

func newPaxos(n *Node) Handler {
	p := &paxos{node: n, registers: map[int]register{}}
	for n.All[p.index] != n.ID {
		p.index++
	}
	rand.Seed(int64(p.index))
	return p.handle
}

type paxosRequest struct {
	Key, Ballot, From int
	Value, To         *int
}

func (p *paxos) handle(m Message) (Body, error) {
	var req paxosRequest
	m.Decode(&req)
	switch m.Type {
	case "prepare", "accept":
		v := p.vote(m.Type, req.Key, req.Ballot, req.Value)
		return Body{"ok": v.OK, "state": v.State}, nil
	case "read", "write", "cas":
		return p.propose(m.Type, req)
	}
	return nil, errNotSupported
}

func (p *paxos) vote(phase string, key, ballot int, value *int) vote {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.registers[key]
	if ballot < r.Promised {
		return vote{false, r}
	}
	r.Promised = ballot
	if phase == "accept" {
		r.Accepted, r.Value = ballot, value
	}
	p.registers[key] = r
	return vote{true, r}
}

// ballot returns an unused ballot higher than floor.
func (p *paxos) ballot(floor int) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if floor > p.highest {
		p.highest = floor
	}
	size := len(p.node.All)
	p.highest = (p.highest/size+1)*size + p.index
	return p.highest
}

// tally is the outcome of a phase.
type tally struct {
	won    bool
	rival  int      // the ballot that we were refused for, if any
	newest register // among the votes in favour
}

func (p *paxos) phase(name string, key, ballot int, value *int) (t tally) {
	body := Body{"type": name, "key": key, "ballot": ballot, "value": value}
	votes := make(chan vote, len(p.node.All))
	for _, peer := range p.node.All {
		if peer == p.node.ID {
			votes <- p.vote(name, key, ballot, value)
			continue
		}
		go func(peer string) {
			var v vote // no answer is a vote against, without a rival
			p.node.Call(peer, body, &v, phaseTimeout)
			votes <- v
		}(peer)
	}
	yes := 0
	for range p.node.All {
		v := <-votes
		if v.OK {
			yes++
			if v.State.Accepted > t.newest.Accepted {
				t.newest = v.State
			}
		} else {
			t.rival = v.State.Promised
		}
		if t.won = yes > len(p.node.All)/2; t.won || t.rival > 0 {
			break
		}
	}
	return t
}

func (p *paxos) propose(op string, req paxosRequest) (Body, error) {
	rival := 0
	for round := 0; round < maxRounds; round++ {
		time.Sleep(time.Duration(round*rand.Intn(10)) * time.Millisecond)
		ballot := p.ballot(rival)
		t := p.phase("prepare", req.Key, ballot, nil)
		if rival = t.rival; !t.won {
			continue
		}

		value, reply, changes := t.newest.Value, Body{}, false
		var err error
		switch {
		case op == "write":
			value, changes = req.Value, true
		case value == nil:
			err = errNoKey
		case op == "read":
			reply["value"] = *value
		case *value == req.From:
			value, changes = req.To, true
		default:
			err = errPrecondition
		}
		if op == "read" && bug("paxos-one-phase-read") {
			return reply, err
		}

		t = p.phase("accept", req.Key, ballot, value)
		if rival = t.rival; t.won {
			return reply, err
		}
		if changes {
			if t.rival == 0 && bug("paxos-timeout-is-failure") {
				return nil, errUnavailable
			}
			return nil, errTimeout // a later round may adopt the value
		}
	}
	return nil, errUnavailable
}
