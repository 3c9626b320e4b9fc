package main

import (
	"sync"
	"time"
)

const (
	phaseTimeout = 200 * time.Millisecond
	opTimeout    = time.Second
)

// slot is an acceptor's state for one key, and also its record in the WAL.
type slot struct {
	Key, Promised, Accepted int
	State                   Register
}

type proposal struct {
	Key, Ballot int
	State       Register
}

type verdict struct {
	Ballot int
	OK     bool
	Slot   slot
}

// Paxos has no leader and no log: each request runs both phases on its key's register.
type Paxos struct {
	*Node
	mu    sync.Mutex
	wal   *WAL
	slots map[int]slot
	turns map[int]*sync.Mutex // so that a node does not duel with itself
}

func startPaxos(n *Node) {
	p := &Paxos{Node: n, slots: map[int]slot{}, turns: map[int]*sync.Mutex{}}
	p.wal = openWAL(n.id, func(s slot) { p.slots[s.Key] = s })
	acceptor := func(phase string, decide func(proposal) verdict) {
		n.handlers[phase] = func(m Msg) {
			v := decide(decode[proposal](m))
			n.reply(m, Body{"type": phase + "_result", "ballot": v.Ballot, "ok": v.OK, "slot": v.Slot})
		}
	}
	acceptor("prepare", p.prepare)
	acceptor("accept", p.accept)
	for _, name := range []string{"read", "write", "cas"} {
		n.handlers[name] = func(m Msg) { n.reply(m, p.propose(decode[Op](m))) }
	}
}

func (p *Paxos) prepare(b proposal) verdict {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.slots[b.Key]
	if b.Ballot <= s.Promised {
		return verdict{b.Ballot, false, s}
	}
	s.Key, s.Promised = b.Key, b.Ballot
	p.slots[b.Key] = s
	p.wal.add(s)
	if !bug("paxos-promise-not-synced") {
		p.wal.flush()
	}
	return verdict{b.Ballot, true, s}
}

func (p *Paxos) accept(b proposal) verdict {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.slots[b.Key]
	if b.Ballot < s.Promised {
		return verdict{b.Ballot, false, s}
	}
	s.Key, s.Accepted, s.State = b.Key, b.Ballot, b.State
	// We may have missed the prepare of this ballot.
	if !bug("paxos-accept-keeps-promise") {
		s.Promised = b.Ballot
	}
	p.slots[b.Key] = s
	p.wal.add(s)
	p.wal.flush()
	return verdict{b.Ballot, true, s}
}

// nextBallot is above our own durable promise, so no restart makes us reuse one.
func (p *Paxos) nextBallot(key, seen int) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if promised := p.slots[key].Promised; promised > seen {
		seen = promised
	}
	size := len(p.peers) + 1
	return (seen/size+1)*size + p.index
}

func (p *Paxos) turn(key int) *sync.Mutex {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.turns[key] == nil {
		p.turns[key] = &sync.Mutex{}
	}
	return p.turns[key]
}

// phase adds the peers' verdicts to our own. It returns the latest accepted state if a
// majority agrees, and otherwise a slot with a promise to outbid.
func (p *Paxos) phase(name string, b proposal, own verdict, inbox chan verdict) (slot, bool) {
	best := own.Slot
	if !own.OK {
		return best, false
	}
	for _, peer := range p.peers {
		go func(peer string) {
			body := Body{"type": name, "key": b.Key, "ballot": b.Ballot, "state": b.State}
			if m, ok := p.call(peer, body, opTimeout); ok {
				select {
				case inbox <- decode[verdict](m):
				default: // nobody is listening any more
				}
			}
		}(peer)
	}
	timer := time.NewTimer(phaseTimeout)
	defer timer.Stop()
	for agreed := 1; agreed < p.majority(); {
		select {
		case v := <-inbox:
			// The inbox also gets the answers to this request's earlier attempts.
			if !bug("paxos-old-promise-counted") && v.Ballot != b.Ballot {
				continue
			}
			if !v.OK {
				return v.Slot, false
			}
			agreed++
			if v.Slot.Accepted > best.Accepted {
				best.Accepted, best.State = v.Slot.Accepted, v.Slot.State
			}
		case <-timer.C:
			return best, false
		}
	}
	return best, true
}

func (p *Paxos) propose(op Op) Body {
	deadline := time.Now().Add(opTimeout)
	turn := p.turn(op.Key)
	turn.Lock()
	defer turn.Unlock()
	promises := make(chan verdict, 4*len(p.peers))
	for seen := 0; time.Now().Before(deadline); time.Sleep(jitter(10, 50)) {
		// Leftovers of the last attempt would take up room.
		for len(promises) > 0 {
			<-promises
		}
		b := proposal{Key: op.Key, Ballot: p.nextBallot(op.Key, seen)}
		best, ok := p.phase("prepare", b, p.prepare(b), promises)
		seen = best.Promised
		if !ok {
			continue
		}
		// Reads and refusals write back as well: what they saw may not be chosen yet.
		var result Body
		b.State, result = best.State.apply(op)
		own := p.accept(b)
		if _, ok := p.phase("accept", b, own, make(chan verdict, len(p.peers))); ok {
			return result
		}
		// Another proposer may adopt our change, and a retry would apply it twice.
		if own.OK && b.State != best.State {
			return failure(errTimeout)
		}
	}
	return failure(errUnavailable)
}
