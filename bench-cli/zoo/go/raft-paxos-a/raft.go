package main

import (
	"sort"
	"sync"
	"time"
)

const (
	heartbeat       = 60 * time.Millisecond
	electionTimeout = 200 * time.Millisecond
	requestTimeout  = 900 * time.Millisecond
	maxBatch        = 64
)

type entry struct {
	Term int
	Op   *kvOp // nil in a no-op
}

// raftRecord replaces the log from index From on.
type raftRecord struct {
	Term    int
	Vote    string
	From    int
	Entries []entry
}

type raft struct {
	*node
	mu      sync.Mutex
	changed *sync.Cond
	disk    wal

	term int
	vote string
	log  []entry // log[0] is a sentinel

	leader   string
	deadline time.Time
	lastBeat time.Time
	commit   int
	kv       map[int]*int
	results  map[int]obj // by index, for requests that wait

	next, match map[string]int
	round       int            // counts reads, which need a heartbeat sent after them
	confirmed   map[string]int // the latest round that each peer has answered
}

func startRaft(n *node) {
	seedRandom(n.id)
	r := &raft{node: n, log: []entry{{}}, kv: map[int]*int{}, results: map[int]obj{}}
	r.changed = sync.NewCond(&r.mu)
	r.disk = openWAL(n.path(".raft"), func(line []byte) {
		rec := parse[raftRecord](line)
		r.term, r.vote, r.log = rec.Term, rec.Vote, append(r.log[:rec.From], rec.Entries...)
	})
	r.resetTimer()
	n.handlers["request_vote"] = r.onVote
	n.handlers["append_entries"] = r.onAppend
	for _, t := range []string{"read", "write", "cas"} {
		n.handlers[t] = r.onClient
	}
	n.handlers["forward"] = func(m message) obj {
		return obj{"result": r.serve(parse[struct{ Op kvOp }](m.Body).Op)}
	}
	go r.tick()
}

func (r *raft) last() int { return len(r.log) - 1 }

func (r *raft) leads(term int) bool { return r.leader == r.id && r.term == term }

func (r *raft) resetTimer() { r.deadline = time.Now().Add(electionTimeout + jitter(electionTimeout)) }

// persist saves the term, the vote, and the log from this index on.
func (r *raft) persist(from int) {
	r.disk.write(raftRecord{r.term, r.vote, from, r.log[from:]})
	r.disk.sync()
}

func (r *raft) observe(term int) {
	if term > r.term {
		if r.leader == r.id {
			r.resetTimer()
		}
		r.term, r.vote, r.leader = term, "", ""
		r.persist(len(r.log))
	}
}

func (r *raft) tick() {
	for range time.Tick(20 * time.Millisecond) {
		r.mu.Lock()
		if r.leader != r.id && time.Now().After(r.deadline) {
			r.campaign()
		} else if r.leader == r.id && time.Since(r.lastBeat) >= heartbeat {
			r.replicateAll()
		}
		r.changed.Broadcast() // lets waiting requests notice their deadline
		r.mu.Unlock()
	}
}

func (r *raft) campaign() {
	r.term, r.vote, r.leader = r.term+1, r.id, ""
	r.persist(len(r.log))
	r.resetTimer()
	term, votes := r.term, 0
	count := func() {
		if votes++; votes == r.majority() {
			r.leader = r.id
			r.next, r.match, r.confirmed = map[string]int{}, map[string]int{}, map[string]int{}
			for _, p := range r.peers {
				r.next[p] = len(r.log)
			}
			r.replicateAll()
		}
	}
	count()
	request := obj{"type": "request_vote", "term": term, "last": r.last(), "lastTerm": r.log[r.last()].Term}
	for _, p := range r.peers {
		go func(p string) {
			m, ok := r.call(p, request, time.Second)
			if !ok {
				return
			}
			reply := parse[struct {
				Term    int
				Granted bool
			}](m.Body)
			r.mu.Lock()
			defer r.mu.Unlock()
			r.observe(reply.Term)
			if reply.Granted && r.term == term {
				count()
			}
		}(p)
	}
}

func (r *raft) onVote(m message) obj {
	req := parse[struct{ Term, Last, LastTerm int }](m.Body)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.observe(req.Term)
	mine := r.log[r.last()].Term
	upToDate := req.LastTerm > mine || req.LastTerm == mine && req.Last >= r.last()
	granted := req.Term == r.term && upToDate && (r.vote == "" || r.vote == m.Src)
	if granted {
		r.vote = m.Src
		if !bug("raft-forgotten-vote") {
			r.persist(len(r.log))
		}
		r.resetTimer()
	}
	return obj{"term": r.term, "granted": granted}
}

func (r *raft) replicateAll() {
	r.lastBeat = time.Now()
	for _, p := range r.peers {
		r.replicate(p)
	}
}

// replicate does not wait for earlier requests, so a lost one delays nothing.
func (r *raft) replicate(p string) {
	term, round, prev := r.term, r.round, r.next[p]-1
	entries := r.log[prev+1:]
	if len(entries) > maxBatch {
		entries = entries[:maxBatch]
	}
	request := obj{"type": "append_entries", "term": term, "prev": prev, "prevTerm": r.log[prev].Term,
		"entries": append([]entry{}, entries...), "commit": r.commit}
	end := prev + len(entries)
	go func() {
		m, ok := r.call(p, request, time.Second)
		if !ok {
			return
		}
		reply := parse[struct {
			Term, Hint int
			Success    bool
		}](m.Body)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.observe(reply.Term)
		if !r.leads(term) {
			return
		}
		if round > r.confirmed[p] {
			r.confirmed[p] = round
		}
		if reply.Success && end > r.match[p] {
			r.match[p], r.next[p] = end, end+1
			r.advance()
		} else if !reply.Success && r.next[p] == prev+1 {
			r.next[p] = reply.Hint
			r.replicate(p)
		} else if reply.Success && end >= r.next[p] {
			r.next[p] = end + 1
		}
		r.changed.Broadcast()
	}()
}

func (r *raft) onAppend(m message) obj {
	req := parse[struct {
		Term, Prev, PrevTerm, Commit int
		Entries                      []entry
	}](m.Body)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.observe(req.Term)
	if req.Term < r.term {
		return obj{"term": r.term, "success": false, "hint": req.Prev + 1}
	}
	r.leader = m.Src
	r.resetTimer()
	if req.Prev > r.last() {
		return obj{"term": r.term, "success": false, "hint": len(r.log)}
	}
	if r.log[req.Prev].Term != req.PrevTerm {
		hint := req.Prev // skip the whole conflicting term
		for hint > r.commit+1 && r.log[hint-1].Term == r.log[req.Prev].Term {
			hint--
		}
		return obj{"term": r.term, "success": false, "hint": hint}
	}
	at, fresh := req.Prev+1, req.Entries
	if !bug("raft-eager-truncate") {
		// A late request must not remove what a newer one has appended.
		for len(fresh) > 0 && at <= r.last() && r.log[at].Term == fresh[0].Term {
			at, fresh = at+1, fresh[1:]
		}
	}
	if len(fresh) > 0 {
		r.log = append(r.log[:at], fresh...)
		r.persist(at)
	}
	if end := req.Prev + len(req.Entries); req.Commit > end {
		req.Commit = end
	}
	r.commitTo(req.Commit)
	return obj{"term": r.term, "success": true}
}

// quorum is the highest number that a majority has reached.
func (r *raft) quorum(own int, others map[string]int) int {
	all := []int{own}
	for _, p := range r.peers {
		all = append(all, others[p])
	}
	sort.Ints(all)
	return all[len(all)-r.majority()]
}

func (r *raft) advance() {
	// Entries of older terms commit only along with one of this term.
	if i := r.quorum(r.last(), r.match); r.log[i].Term == r.term || bug("raft-old-term-commit") {
		r.commitTo(i)
	}
}

func (r *raft) commitTo(index int) {
	for r.commit < index {
		r.commit++
		if op := r.log[r.commit].Op; op != nil {
			var result obj
			r.kv[op.Key], result = op.apply(r.kv[op.Key])
			if _, wanted := r.results[r.commit]; wanted {
				r.results[r.commit] = result
			}
		}
	}
	r.changed.Broadcast()
}

func (r *raft) propose(op *kvOp) {
	r.log = append(r.log, entry{r.term, op})
	r.persist(r.last())
	r.replicateAll()
}

func (r *raft) await(done func() bool) bool {
	for end := time.Now().Add(requestTimeout); !done(); r.changed.Wait() {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

func (r *raft) serve(op kvOp) obj {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.leader != r.id {
		return fail(errUnavailable)
	}
	if op.Type == "read" {
		return r.read(op)
	}
	term, index := r.term, len(r.log)
	r.results[index] = nil
	defer delete(r.results, index)
	r.propose(&op)
	r.advance() // a cluster of one needs no replies
	if !r.await(func() bool { return r.commit >= index }) || r.log[index].Term != term || r.results[index] == nil {
		return fail(errTimeout)
	}
	return r.results[index]
}

// read bypasses the log: a round of heartbeats shows that this node still leads.
func (r *raft) read(op kvOp) obj {
	term := r.term
	// A new leader knows what is committed only once an entry of its own is.
	current := func() bool { return r.log[r.commit].Term == term || bug("raft-early-read") }
	if !current() && r.log[r.last()].Term != term {
		r.propose(nil)
		r.advance()
	}
	r.round++
	round := r.round
	r.replicateAll()
	if !r.await(func() bool { return r.leads(term) && current() && r.quorum(round, r.confirmed) >= round }) {
		return fail(errUnavailable)
	}
	_, result := op.apply(r.kv[op.Key])
	return result
}

func (r *raft) onClient(m message) obj {
	op := parse[kvOp](m.Body)
	r.mu.Lock()
	r.await(func() bool { return r.leader != "" })
	leader := r.leader
	r.mu.Unlock()
	if leader == r.id || leader == "" {
		return r.serve(op)
	}
	reply, ok := r.call(leader, obj{"type": "forward", "op": op}, requestTimeout)
	if !ok {
		return fail(errTimeout)
	}
	return parse[struct{ Result obj }](reply.Body).Result
}
