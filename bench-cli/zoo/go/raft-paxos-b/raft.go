package main

import (
	"sync"
	"time"
)

const (
	follower = iota
	candidate
	leader

	heartbeat = 100 * time.Millisecond
	maxBatch  = 64
)

type entry struct {
	Term int
	Op   Op
}

// raftRecord replaces the log from index At on.
type raftRecord struct {
	Term, At int
	Vote     string
	Entries  []entry
}

type raftMsg struct {
	Term, Index, LogTerm, Commit, Round int
	OK                                  bool
	Entries                             []entry
}

type progress struct{ next, match, round int }

type pendingRead struct {
	request Msg
	round   int
}

type Raft struct {
	*Node
	mu      sync.Mutex
	journal Journal
	term    int
	vote    string
	log     []entry // log[0] is a sentinel

	role, commit int
	leaderID     string
	deadline     time.Time // of the next election, or of a leader's next heartbeat
	votes        map[string]bool
	kv           KV

	round     int // numbers the broadcasts, so that a read can wait for a later one
	followers map[string]*progress
	writes    map[int]Msg
	reads     []pendingRead
}

func startRaft(n *Node) {
	r := &Raft{Node: n, log: []entry{{}}, kv: KV{}}
	r.journal = openJournal(n, func(rec raftRecord) {
		r.term, r.vote = rec.Term, rec.Vote
		r.log = append(r.log[:rec.At], rec.Entries...)
	})
	for name, handle := range map[string]func(string, raftMsg){
		"canvass": r.onCanvass, "vote": r.onVote, "append": r.onAppend, "appended": r.onAppended,
	} {
		handle := handle
		n.handlers[name] = locked(&r.mu, func(m Msg) {
			b := decode[raftMsg](m)
			if b.Term > r.term {
				r.stepDown(b.Term)
			}
			handle(m.Src, b)
		})
	}
	for _, name := range []string{"read", "write", "cas"} {
		n.handlers[name] = locked(&r.mu, r.onClient)
	}
	r.postponeElection()
	every(20*time.Millisecond, r.tick)
}

func (r *Raft) last() int { return len(r.log) - 1 }

func (r *Raft) persist(from int) {
	r.journal.write(raftRecord{r.term, from, r.vote, r.log[from:]})
	r.journal.sync()
}

func (r *Raft) postponeElection() { r.deadline = time.Now().Add(jitter(400, 800)) }

func (r *Raft) stepDown(term int) {
	if r.role == leader {
		r.postponeElection()
	}
	r.term, r.vote, r.role, r.leaderID = term, "", follower, ""
	r.writes, r.reads = nil, nil
	r.persist(len(r.log))
}

func (r *Raft) tick() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Now().Before(r.deadline) {
		return
	}
	if r.role == leader {
		r.replicate()
		return
	}
	r.term, r.vote, r.role, r.leaderID = r.term+1, r.id, candidate, ""
	r.persist(len(r.log))
	r.postponeElection()
	r.votes = map[string]bool{}
	for _, p := range r.peers {
		r.send(p, Body{"type": "canvass", "term": r.term, "index": r.last(), "logterm": r.log[r.last()].Term})
	}
	r.onVote(r.id, raftMsg{Term: r.term, OK: true})
}

func (r *Raft) onCanvass(from string, b raftMsg) {
	mine := r.log[r.last()].Term
	upToDate := b.LogTerm > mine || b.LogTerm == mine && b.Index >= r.last()
	ok := b.Term == r.term && upToDate && (r.vote == "" || r.vote == from)
	if ok {
		r.vote = from
		r.persist(len(r.log))
		r.postponeElection()
	}
	r.send(from, Body{"type": "vote", "term": r.term, "ok": ok})
}

func (r *Raft) onVote(from string, b raftMsg) {
	if r.role != candidate || !b.OK || b.Term < r.term && !bug("raft-late-vote") {
		return
	}
	r.votes[from] = true
	if len(r.votes) < r.majority() {
		return
	}
	r.role, r.leaderID = leader, r.id
	r.followers, r.writes = map[string]*progress{}, map[int]Msg{}
	for _, p := range r.peers {
		r.followers[p] = &progress{next: len(r.log)}
	}
	// Entries of earlier terms commit only behind one of this term.
	r.propose(Op{})
}

func (r *Raft) propose(op Op) {
	r.log = append(r.log, entry{r.term, op})
	r.persist(r.last())
	r.replicate()
}

func (r *Raft) replicate() {
	r.round++
	r.deadline = time.Now().Add(heartbeat)
	for _, p := range r.peers {
		r.sendAppend(p)
	}
	r.advance()
}

func (r *Raft) sendAppend(to string) {
	next := r.followers[to].next
	r.send(to, Body{"type": "append", "term": r.term, "index": next - 1, "logterm": r.log[next-1].Term,
		"entries": r.log[next:min(next+maxBatch, len(r.log))], "commit": r.commit, "round": r.round})
}

func (r *Raft) onAppend(from string, b raftMsg) {
	answer := func(ok bool, index, round int) {
		r.send(from, Body{"type": "appended", "term": r.term, "ok": ok, "index": index, "round": round})
	}
	if b.Term < r.term {
		// The sender may lead this term by now, and must not take this for an acknowledgement.
		answer(false, r.last(), 0)
		return
	}
	r.role, r.leaderID = follower, from
	r.postponeElection()
	if b.Index > r.last() || r.log[b.Index].Term != b.LogTerm {
		answer(false, min(r.last(), max(r.commit, b.Index-maxBatch/2)), b.Round)
		return
	}
	at, fresh := b.Index+1, b.Entries
	if !bug("raft-blind-truncate") {
		for len(fresh) > 0 && at <= r.last() && r.log[at].Term == fresh[0].Term {
			at, fresh = at+1, fresh[1:]
		}
	}
	if len(fresh) > 0 {
		r.log = append(r.log[:at], fresh...)
		r.persist(at)
	}
	match := b.Index + len(b.Entries)
	r.commitTo(min(b.Commit, match))
	answer(true, match, b.Round)
}

func (r *Raft) onAppended(from string, b raftMsg) {
	if r.role != leader || b.Term != r.term || b.Round == 0 {
		return
	}
	f := r.followers[from]
	f.round = max(f.round, b.Round)
	if b.OK {
		f.match = max(f.match, b.Index)
		f.next = f.match + 1
	} else if b.Index+1 < f.next {
		f.next = b.Index + 1
		r.sendAppend(from)
	}
	r.advance()
}

func (r *Raft) quorum(has func(*progress) bool) bool {
	count := 1
	for _, f := range r.followers {
		if has(f) {
			count++
		}
	}
	return count >= r.majority()
}

func (r *Raft) advance() {
	for i := r.last(); i > r.commit && r.log[i].Term == r.term; i-- {
		if r.quorum(func(f *progress) bool { return f.match >= i }) {
			r.commitTo(i)
		}
	}
	if r.log[r.commit].Term != r.term && !bug("raft-early-read") {
		return
	}
	for len(r.reads) > 0 && r.quorum(func(f *progress) bool { return f.round >= r.reads[0].round }) {
		m := r.reads[0].request
		r.reads = r.reads[1:]
		r.reply(m, r.kv.apply(decode[Op](m)))
	}
}

func (r *Raft) commitTo(index int) {
	for r.commit < index {
		r.commit++
		result := r.kv.apply(r.log[r.commit].Op)
		if m, ok := r.writes[r.commit]; ok {
			delete(r.writes, r.commit)
			r.reply(m, result)
		}
	}
}

func (r *Raft) onClient(m Msg) {
	switch {
	case r.role == leader && m.Head.Type == "read":
		r.reads = append(r.reads, pendingRead{m, r.round + 1})
		r.replicate()
	case r.role == leader:
		r.writes[len(r.log)] = m
		r.propose(decode[Op](m))
	case r.leaderID == "" || m.Src[0] == 'n': // one hop only, to avoid loops
		r.reply(m, failure(errUnavailable))
	default:
		go r.forward(m, r.leaderID)
	}
}

func (r *Raft) forward(m Msg, to string) {
	body := decode[Body](m)
	delete(body, "msg_id")
	if answer, ok := r.call(to, body, time.Second); ok {
		r.reply(m, decode[Body](answer))
	} else {
		r.reply(m, failure(errTimeout))
	}
}
