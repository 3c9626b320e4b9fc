package main

import (
	"sync"
	"time"
)

// Each key is a CASPaxos register, and any node may propose.

type ballot struct {
	N    int
	Node string
}

func (a ballot) less(b ballot) bool { return a.N < b.N || a.N == b.N && a.Node < b.Node }

// slot is what an acceptor knows of one key.
type slot struct {
	Key                int
	Promised, Accepted ballot
	Value              *int
}

type proposal struct {
	Key    int
	Ballot ballot
	Value  *int
}

type answer struct {
	OK   bool
	Slot slot
}

type paxos struct {
	*node
	mu    sync.Mutex
	disk  wal
	slots map[int]slot
	seen  int // the highest ballot number known
}

func startPaxos(n *node) {
	seedRandom(n.id)
	p := &paxos{node: n, slots: map[int]slot{}}
	p.disk = openWAL(n.path(".paxos"), func(line []byte) {
		s := parse[slot](line)
		p.slots[s.Key] = s
		p.observe(s)
	})
	for _, t := range []string{"prepare", "accept"} {
		n.handlers[t] = func(m message) obj {
			a := p.acceptor(m.head.Type, parse[proposal](m.Body))
			return obj{"ok": a.OK, "slot": a.Slot}
		}
	}
	for _, t := range []string{"read", "write", "cas"} {
		n.handlers[t] = p.onClient
	}
}

func (p *paxos) observe(s slot) {
	for _, b := range []ballot{s.Promised, s.Accepted} {
		if b.N > p.seen {
			p.seen = b.N
		}
	}
}

func (p *paxos) acceptor(phase string, req proposal) answer {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.slots[req.Key]
	if req.Ballot.less(s.Promised) {
		return answer{false, s}
	}
	s.Key = req.Key
	// An accept may be the first that this acceptor hears of its ballot.
	if phase == "prepare" || !bug("paxos-accept-no-promise") {
		s.Promised = req.Ballot
	}
	if phase == "accept" {
		s.Accepted, s.Value = req.Ballot, req.Value
	}
	p.slots[s.Key] = s
	p.observe(s)
	p.disk.write(s)
	if phase == "accept" || !bug("paxos-unsynced-promise") {
		p.disk.sync()
	}
	return answer{true, s}
}

// phase returns the slots of a majority that agreed, or nil.
func (p *paxos) phase(name string, req proposal) []slot {
	// The own promise is durable first, so no ballot is used again after a restart.
	own := p.acceptor(name, req)
	if !own.OK {
		return nil
	}
	answers := make(chan answer, len(p.peers))
	body := obj{"type": name, "key": req.Key, "ballot": req.Ballot, "value": req.Value}
	for _, peer := range p.peers {
		go func(peer string) {
			for try := 0; try < 3; try++ {
				if m, ok := p.call(peer, body, 250*time.Millisecond); ok {
					answers <- parse[answer](m.Body)
					return
				}
			}
			answers <- answer{}
		}(peer)
	}
	agreed := []slot{own.Slot}
	for left := len(p.peers); len(agreed) < p.majority(); left-- {
		if len(agreed)+left < p.majority() {
			return nil
		}
		a := <-answers
		p.mu.Lock()
		p.observe(a.Slot)
		p.mu.Unlock()
		if a.OK {
			agreed = append(agreed, a.Slot)
		} else if a.Slot.Promised.N > 0 {
			return nil // outbid: waiting for a silent peer is not worth it
		}
	}
	return agreed
}

func (p *paxos) onClient(m message) obj {
	op := parse[kvOp](m.Body)
	for end := time.Now().Add(700 * time.Millisecond); time.Now().Before(end); time.Sleep(jitter(30 * time.Millisecond)) {
		p.mu.Lock()
		p.seen++
		b := ballot{p.seen, p.id}
		p.mu.Unlock()
		promises := p.phase("prepare", proposal{op.Key, b, nil})
		if promises == nil {
			continue
		}
		latest := promises[0]
		for _, s := range promises {
			if latest.Accepted.less(s.Accepted) {
				latest = s
			}
		}
		value, result := op.apply(latest.Value)
		if p.phase("accept", proposal{op.Key, b, value}) != nil {
			return result
		}
		if value != latest.Value {
			// A minority may hold the change, so a retry could apply it twice.
			return fail(errTimeout)
		}
	}
	return fail(errUnavailable)
}
