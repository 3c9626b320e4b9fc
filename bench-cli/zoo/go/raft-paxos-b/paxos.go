package main

import (
	"fmt"
	"sync"
	"time"
)

// Each key has its own log, and each slot of a log is one instance of single-decree Paxos.
type slot struct{ Key, Index int }

type command struct {
	ID string
	Op Op
}

type acceptor struct {
	Promised, Accepted int
	Value              *command
}

type paxosRecord struct {
	Slot  slot
	State acceptor
}

type paxosMsg struct {
	Slot   slot
	Ballot int
	Value  *command
}

type verdict struct {
	OK bool
	acceptor
	Chosen []*command // from the requested slot on, for a proposer that is behind
}

type register struct {
	turn    sync.Mutex // one proposal at a time for each key
	applied int
	kv      KV
}

type Paxos struct {
	*Node
	mu        sync.Mutex
	journal   Journal
	acceptors map[slot]acceptor
	chosen    map[slot]*command // not stored, since it can be learned again
	registers map[int]*register
}

const (
	phaseTimeout = 300 * time.Millisecond
	maxNodes     = 100 // a ballot is round*maxNodes + the proposer's index
)

func startPaxos(n *Node) {
	p := &Paxos{Node: n, acceptors: map[slot]acceptor{}, chosen: map[slot]*command{}, registers: map[int]*register{}}
	p.journal = openJournal(n, func(rec paxosRecord) {
		if bug("paxos-merged-ballots") && rec.State.Value != nil {
			rec.State.Accepted = rec.State.Promised
		}
		p.acceptors[rec.Slot] = rec.State
	})
	n.handlers["prepare"] = func(m Msg) {
		n.reply(m, Body{"type": "promise", "verdict": p.prepare(decode[paxosMsg](m))})
	}
	n.handlers["accept"] = func(m Msg) {
		n.reply(m, Body{"type": "accepted", "verdict": p.accept(decode[paxosMsg](m))})
	}
	n.handlers["decide"] = func(m Msg) {
		b := decode[paxosMsg](m)
		p.learn(b.Slot, b.Value)
	}
	for _, name := range []string{"read", "write", "cas"} {
		n.handlers[name] = p.onClient
	}
}

func (p *Paxos) prepare(b paxosMsg) verdict {
	p.mu.Lock()
	defer p.mu.Unlock()
	a := p.acceptors[b.Slot]
	v := verdict{acceptor: a}
	for s := b.Slot; p.chosen[s] != nil; s.Index++ {
		v.Chosen = append(v.Chosen, p.chosen[s])
	}
	if v.Chosen != nil || b.Ballot <= a.Promised {
		return v
	}
	a.Promised = b.Ballot
	p.acceptors[b.Slot] = a
	p.journal.write(paxosRecord{b.Slot, a})
	if !bug("paxos-unsynced-promise") {
		p.journal.sync()
	}
	return verdict{OK: true, acceptor: a}
}

func (p *Paxos) accept(b paxosMsg) verdict {
	p.mu.Lock()
	defer p.mu.Unlock()
	a := p.acceptors[b.Slot]
	if b.Ballot < a.Promised {
		return verdict{acceptor: a}
	}
	a.Accepted, a.Value = b.Ballot, b.Value
	if !bug("paxos-accept-no-promise") {
		a.Promised = b.Ballot
	}
	p.acceptors[b.Slot] = a
	p.journal.write(paxosRecord{b.Slot, a})
	p.journal.sync()
	return verdict{OK: true, acceptor: a}
}

func (p *Paxos) learn(s slot, values ...*command) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, c := range values {
		p.chosen[slot{s.Key, s.Index + i}] = c
	}
}

// poll runs one phase, and returns a majority of approvals or nil. It raises seen to the highest ballot.
func (p *Paxos) poll(phase string, b paxosMsg, own verdict, seen *int) (yes []verdict) {
	answers := make(chan verdict, len(p.peers)+1)
	answers <- own
	for _, peer := range p.peers {
		go func(peer string) {
			var v verdict
			if m, ok := p.call(peer, Body{"type": phase, "slot": b.Slot, "ballot": b.Ballot, "value": b.Value}, phaseTimeout); ok {
				v = decode[struct{ Verdict verdict }](m).Verdict
			}
			answers <- v
		}(peer)
	}
	for i := 0; i < cap(answers); i++ {
		v := <-answers
		*seen = max(*seen, v.Promised)
		if v.Chosen != nil {
			p.learn(b.Slot, v.Chosen...)
			return nil
		}
		if v.OK {
			yes = append(yes, v)
		}
		if len(yes) >= p.majority() {
			return yes
		}
	}
	return nil
}

func (p *Paxos) propose(s slot, c *command, seen *int) {
	b := paxosMsg{Slot: s, Ballot: (*seen/maxNodes+1)*maxNodes + p.index}
	// Promising to ourselves first keeps us from using a ballot again after a restart.
	own := p.prepare(b)
	if !own.OK {
		*seen = max(*seen, own.Promised)
		return
	}
	promises := p.poll("prepare", b, own, seen)
	if promises == nil {
		return
	}
	b.Value = c
	highest := 0
	for _, v := range promises {
		if v.Accepted > highest {
			highest, b.Value = v.Accepted, v.Value
		}
	}
	if p.poll("accept", b, p.accept(b), seen) == nil {
		return
	}
	p.learn(s, b.Value)
	for _, peer := range p.peers {
		p.send(peer, Body{"type": "decide", "slot": s, "value": b.Value})
	}
}

func (p *Paxos) lookup(s slot) *command {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.chosen[s]
}

func (p *Paxos) onClient(m Msg) {
	now := time.Now()
	c := &command{fmt.Sprint(m.Src, "/", m.Head.ID, "/", now.UnixMicro()), decode[Op](m)}
	p.mu.Lock()
	reg := p.registers[c.Op.Key]
	if reg == nil {
		reg = &register{kv: KV{}}
		p.registers[c.Op.Key] = reg
	}
	p.mu.Unlock()
	reg.turn.Lock()
	defer reg.turn.Unlock()
	for seen := 0; time.Since(now) < 900*time.Millisecond; {
		s := slot{c.Op.Key, reg.applied}
		if p.lookup(s) == nil {
			p.propose(s, c, &seen)
		}
		winner := p.lookup(s)
		if winner == nil {
			time.Sleep(jitter(5, 40))
			continue
		}
		result := reg.kv.apply(winner.Op)
		reg.applied++
		if winner.ID == c.ID {
			p.reply(m, result)
			return
		}
	}
	p.reply(m, failure(errTimeout))
}
