package main

import (
	"sync"
	"time"
)

const (
	follower = iota
	candidate
	leader
)

type entry struct {
	Term int
	Op   *Op // nil in the no-op that opens a term
}

// raftRecord holds the term and vote, and replaces the log from From on unless that is 0.
type raftRecord struct {
	Term    int
	Vote    string
	From    int
	Entries []entry
}

type raftMsg struct {
	Term, Index, LogTerm, Commit, Round int
	Entries                             []entry
	OK                                  bool
}

type pendingRead struct {
	request Msg
	round   int
}

// Raft writes through its log, and reads after a round of heartbeats (ReadIndex).
type Raft struct {
	*Node
	mu  sync.Mutex
	wal *WAL

	term int
	vote string
	log  []entry

	role     int
	leaderID string
	deadline time.Time
	votes    map[string]bool
	commit   int // also the last applied index
	state    map[int]Register

	// Only for a leader, and only for one term.
	next, match, heard map[string]int
	round              int
	writes             map[int]Msg
	reads              []pendingRead
}

func startRaft(n *Node) {
	r := &Raft{Node: n, log: []entry{{}}, state: map[int]Register{}}
	r.wal = openWAL(n.id, func(rec raftRecord) {
		r.term, r.vote = rec.Term, rec.Vote
		if rec.From > 0 {
			r.log = append(r.log[:rec.From], rec.Entries...)
		}
	})
	r.resetTimer()
	r.handle("vote", r.onVote)
	r.handle("vote_result", r.onVoteResult)
	r.handle("append", r.onAppend)
	r.handle("append_result", r.onAppendResult)
	for _, name := range []string{"read", "write", "cas"} {
		n.handlers[name] = r.onClient
	}
	every(20*time.Millisecond, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if time.Now().Before(r.deadline) {
			return
		}
		if r.role == leader {
			r.replicateAll()
		} else {
			r.campaign()
		}
	})
}

func (r *Raft) handle(name string, f func(string, raftMsg)) {
	r.handlers[name] = locked(&r.mu, func(m Msg) {
		b := decode[raftMsg](m)
		if b.Term > r.term {
			r.stepDown(b.Term)
		}
		f(m.Src, b)
	})
}

func (r *Raft) last() int { return len(r.log) - 1 }

func (r *Raft) resetTimer() { r.deadline = time.Now().Add(jitter(400, 800)) }

func (r *Raft) save(from int, entries ...entry) {
	if from > 0 {
		r.log = append(r.log[:from], entries...)
	}
	r.wal.add(raftRecord{r.term, r.vote, from, entries})
	r.wal.flush()
}

func (r *Raft) stepDown(term int) {
	if r.role == leader {
		r.resetTimer()
	}
	// The next leader may still commit these writes, so their outcome is unknown.
	for i := r.commit + 1; i <= r.last(); i++ {
		if m, ok := r.writes[i]; ok {
			r.reply(m, failure(errTimeout))
		}
	}
	for _, read := range r.reads {
		r.reply(read.request, failure(errUnavailable))
	}
	r.writes, r.reads = nil, nil
	r.term, r.vote, r.role, r.leaderID = term, "", follower, ""
	r.save(0)
}

func (r *Raft) campaign() {
	r.term++
	r.vote, r.role, r.leaderID = r.id, candidate, ""
	r.votes = map[string]bool{r.id: true}
	r.save(0)
	r.resetTimer()
	for _, p := range r.peers {
		r.send(p, Body{"type": "vote", "term": r.term, "index": r.last(), "logterm": r.log[r.last()].Term})
	}
}

func (r *Raft) onVote(src string, b raftMsg) {
	lastTerm := r.log[r.last()].Term
	upToDate := b.LogTerm > lastTerm || b.LogTerm == lastTerm && b.Index >= r.last()
	grant := b.Term == r.term && upToDate && (r.vote == "" || r.vote == src)
	if grant {
		r.vote = src
		// stepDown has saved the new term, but with an empty vote.
		if !bug("raft-vote-not-saved") {
			r.save(0)
		}
		r.resetTimer()
	}
	r.send(src, Body{"type": "vote_result", "term": r.term, "ok": grant})
}

func (r *Raft) onVoteResult(src string, b raftMsg) {
	if r.role != candidate || b.Term != r.term || !b.OK {
		return
	}
	r.votes[src] = true
	if len(r.votes) < r.majority() {
		return
	}
	r.role, r.leaderID, r.writes = leader, r.id, map[int]Msg{}
	r.next, r.match, r.heard = map[string]int{}, map[string]int{}, map[string]int{}
	for _, p := range r.peers {
		r.next[p] = len(r.log)
	}
	r.save(len(r.log), entry{Term: r.term})
	r.replicateAll()
}

func (r *Raft) replicateAll() {
	r.deadline = time.Now().Add(100 * time.Millisecond)
	for _, p := range r.peers {
		r.replicate(p)
	}
}

func (r *Raft) replicate(peer string) {
	prev := r.next[peer] - 1
	entries := r.log[prev+1:]
	if len(entries) > 64 {
		entries = entries[:64]
	}
	r.send(peer, Body{
		"type": "append", "term": r.term, "index": prev, "logterm": r.log[prev].Term,
		"entries": entries, "commit": r.commit, "round": r.round,
	})
}

func (r *Raft) onAppend(src string, b raftMsg) {
	if b.Term < r.term {
		// No round: the sender may by now lead our term, and must not count this.
		r.send(src, Body{"type": "append_result", "term": r.term, "index": r.commit})
		return
	}
	answer := func(ok bool, index int) {
		r.send(src, Body{"type": "append_result", "term": r.term, "ok": ok, "index": index, "round": b.Round})
	}
	r.role, r.leaderID = follower, src
	r.resetTimer()
	if b.Index > r.last() || r.log[b.Index].Term != b.LogTerm {
		// Committed entries match for sure, so the leader can resume there.
		answer(false, r.commit)
		return
	}
	// Only a conflict may truncate: an overtaken message is shorter than our log.
	from, fresh := b.Index+1, b.Entries
	if !bug("raft-late-append-truncates") {
		for len(fresh) > 0 && from <= r.last() && r.log[from].Term == fresh[0].Term {
			from, fresh = from+1, fresh[1:]
		}
	}
	if len(fresh) > 0 {
		r.save(from, fresh...)
	}
	end := b.Index + len(b.Entries)
	for r.commit < b.Commit && r.commit < end {
		r.applyNext()
	}
	answer(true, end)
}

func (r *Raft) onAppendResult(src string, b raftMsg) {
	if r.role != leader || b.Term != r.term {
		return
	}
	// A refusal in our term also shows that the peer still follows us.
	if b.Round > r.heard[src] {
		r.heard[src] = b.Round
	}
	if b.OK && b.Index > r.match[src] {
		r.match[src], r.next[src] = b.Index, b.Index+1
	} else if !b.OK && b.Index >= r.match[src] && b.Index+1 < r.next[src] {
		r.next[src] = b.Index + 1
		r.replicate(src)
	}
	for i := r.last(); i > r.commit && r.log[i].Term == r.term; i-- {
		for r.commit < i && r.quorumAt(r.match, i) {
			r.applyNext()
		}
	}
	r.serveReads()
}

func (r *Raft) quorumAt(progress map[string]int, mark int) bool {
	count := 1
	for _, reached := range progress {
		if reached >= mark {
			count++
		}
	}
	return count >= r.majority()
}

func (r *Raft) applyNext() {
	r.commit++
	op := r.log[r.commit].Op
	if op == nil {
		return
	}
	var result Body
	r.state[op.Key], result = r.state[op.Key].apply(*op)
	if m, ok := r.writes[r.commit]; ok {
		delete(r.writes, r.commit)
		r.reply(m, result)
	}
}

func (r *Raft) serveReads() {
	// Until its no-op commits, a leader does not know all that is committed.
	if !bug("raft-read-before-noop") && r.log[r.commit].Term != r.term {
		return
	}
	for len(r.reads) > 0 && r.quorumAt(r.heard, r.reads[0].round) {
		m := r.reads[0].request
		r.reads = r.reads[1:]
		op := decode[Op](m)
		_, result := r.state[op.Key].apply(op)
		r.reply(m, result)
	}
}

func (r *Raft) onClient(m Msg) {
	op := decode[Op](m)
	r.mu.Lock()
	if r.role != leader {
		target := r.leaderID
		r.mu.Unlock()
		r.forward(m, target)
		return
	}
	defer r.mu.Unlock()
	if op.Type == "read" {
		r.round++
		r.reads = append(r.reads, pendingRead{m, r.round})
	} else {
		r.save(len(r.log), entry{r.term, &op})
		r.writes[r.last()] = m
	}
	r.replicateAll()
}

// forward goes one hop at most, so that requests cannot circle.
func (r *Raft) forward(m Msg, target string) {
	body := decode[Body](m)
	if target == "" || body["forwarded"] == true {
		r.reply(m, failure(errUnavailable))
		return
	}
	delete(body, "msg_id")
	body["forwarded"] = true
	if result, ok := r.call(target, body, time.Second); ok {
		r.reply(m, decode[Body](result))
	} else {
		r.reply(m, failure(errTimeout))
	}
}
