package main

import (
	"hash/fnv"
	"math/rand"
	"sync"
	"time"
)

const (
	heartbeatInterval  = 100 * time.Millisecond
	minElectionTimeout = 600 * time.Millisecond
	maxBatch           = 16
)

type role int

const (
	follower role = iota
	candidate
	leader
)

// Raft replicates a key-value store, without snapshots or membership changes.
type Raft struct {
	node    *Node
	machine *Machine

	mu sync.Mutex
	Storage
	role        role
	leaderID    string
	deadline    time.Time // of the next election
	random      *rand.Rand
	votes       map[string]bool
	nextIndex   map[string]int
	matchIndex  map[string]int
	commitIndex int
	lastApplied int
}

// raftMessage is the body of every message between nodes.
type raftMessage struct {
	Type string `json:"type"`
	Term int    `json:"term"`
	// Index is the candidate's last index in vote, the index before Entries in append,
	// and in append_reply the last index that matches (OK) or may match (not OK).
	Index   int     `json:"index"`
	LogTerm int     `json:"log_term"` // of the entry at Index
	Entries []Entry `json:"entries,omitempty"`
	Commit  int     `json:"commit,omitempty"`
	OK      bool    `json:"ok,omitempty"`
}

func newRaft(node *Node) Handler {
	seed := fnv.New32a()
	seed.Write([]byte(node.ID))
	r := &Raft{
		node:    node,
		machine: newMachine(node),
		Storage: openStorage(node.ID),
		random:  rand.New(rand.NewSource(time.Now().UnixNano() + int64(seed.Sum32()))),
	}
	r.postponeElection()
	go func() {
		for {
			time.Sleep(heartbeatInterval)
			r.tick()
		}
	}()
	return r.handle
}

func (r *Raft) tick() {
	r.mu.Lock()
	defer r.unlockAndApply()
	switch {
	case r.role == leader:
		r.replicate()
	case time.Now().After(r.deadline):
		r.startElection()
	case r.role == candidate:
		r.requestVotes()
	}
}

func (r *Raft) handle(message Message) {
	switch message.Type {
	case "read", "write", "cas":
		r.handleClient(message)
	default:
		r.handlePeer(message)
	}
}

func (r *Raft) handleClient(message Message) {
	var command Command
	message.Decode(&command)
	command.Request = RequestID{message.Src, message.ID}
	r.mu.Lock()
	defer r.unlockAndApply()
	if r.leaderID == "" {
		r.node.Reply(message, failure(11, "no leader"))
		return
	}
	r.machine.expect(command.Request)
	if r.role == leader {
		r.propose(command)
	} else {
		r.send(r.leaderID, raftMessage{Type: "forward", Entries: []Entry{{Command: command}}})
	}
}

func (r *Raft) handlePeer(message Message) {
	var m raftMessage
	message.Decode(&m)
	r.mu.Lock()
	defer r.unlockAndApply()
	if m.Term > r.term {
		if r.role == leader {
			r.postponeElection()
		}
		r.role, r.leaderID = follower, ""
		r.saveVote(m.Term, "")
	}
	switch m.Type {
	case "forward":
		if r.role == leader {
			r.propose(m.Entries[0].Command)
		}
	case "vote":
		r.handleVote(message.Src, m)
	case "vote_reply":
		r.handleVoteReply(message.Src, m)
	case "append":
		r.handleAppend(message.Src, m)
	case "append_reply":
		r.handleAppendReply(message.Src, m)
	}
}

// unlockAndApply releases r.mu and applies the newly committed entries.
func (r *Raft) unlockAndApply() {
	if r.lastApplied == r.commitIndex {
		r.mu.Unlock()
		return
	}
	entries := append([]Entry(nil), r.log[r.lastApplied+1:r.commitIndex+1]...)
	r.lastApplied = r.commitIndex
	if bug == "raft-apply-order" {
		// BUG raft-apply-order: a goroutine with later entries can overtake this one between the locks.
		r.mu.Unlock()
		r.machine.mu.Lock()
	} else {
		r.machine.mu.Lock()
		r.mu.Unlock()
	}
	defer r.machine.mu.Unlock()
	r.machine.apply(entries)
}

func (r *Raft) send(peer string, m raftMessage) {
	m.Term = r.term
	r.node.Send(peer, m)
}

func (r *Raft) isMajority(count int) bool {
	return 2*count > len(r.node.Peers)+1
}

func (r *Raft) postponeElection() {
	jitter := time.Duration(r.random.Int63n(int64(minElectionTimeout)))
	r.deadline = time.Now().Add(minElectionTimeout + jitter)
}

func (r *Raft) startElection() {
	r.role, r.leaderID, r.votes = candidate, "", map[string]bool{}
	r.saveVote(r.term+1, r.node.ID)
	r.postponeElection()
	r.requestVotes()
	r.countVote(r.node.ID)
}

func (r *Raft) requestVotes() {
	last := r.lastIndex()
	for _, peer := range r.node.Peers {
		if !r.votes[peer] {
			r.send(peer, raftMessage{Type: "vote", Index: last, LogTerm: r.log[last].Term})
		}
	}
}

func (r *Raft) handleVote(peer string, m raftMessage) {
	lastTerm := r.log[r.lastIndex()].Term
	upToDate := m.LogTerm > lastTerm || m.LogTerm == lastTerm && m.Index >= r.lastIndex()
	granted := m.Term == r.term && upToDate && (r.votedFor == "" || r.votedFor == peer)
	if granted {
		if bug == "raft-vote-unsaved" {
			// BUG raft-vote-unsaved: the vote reaches the disk only with the next change of the log.
			r.votedFor = peer
		} else {
			r.saveVote(r.term, peer)
		}
		r.postponeElection()
	}
	r.send(peer, raftMessage{Type: "vote_reply", OK: granted})
}

func (r *Raft) handleVoteReply(peer string, m raftMessage) {
	// BUG raft-stale-vote: a vote from an earlier election counts in the current one.
	current := m.Term == r.term || bug == "raft-stale-vote"
	if r.role == candidate && current && m.OK {
		r.countVote(peer)
	}
}

func (r *Raft) countVote(voter string) {
	r.votes[voter] = true
	if !r.isMajority(len(r.votes)) {
		return
	}
	r.role, r.leaderID = leader, r.node.ID
	r.nextIndex, r.matchIndex = map[string]int{}, map[string]int{}
	for _, peer := range r.node.Peers {
		r.nextIndex[peer] = len(r.log)
	}
	r.replicate()
}

func (r *Raft) propose(command Command) {
	r.saveEntries(len(r.log), []Entry{{r.term, command}})
	r.advanceCommit()
	r.replicate()
}

func (r *Raft) replicate() {
	for _, peer := range r.node.Peers {
		r.sendEntries(peer)
	}
}

func (r *Raft) sendEntries(peer string) {
	previous := r.nextIndex[peer] - 1
	entries := r.log[previous+1:]
	r.send(peer, raftMessage{
		Type:    "append",
		Index:   previous,
		LogTerm: r.log[previous].Term,
		Entries: entries[:minInt(len(entries), maxBatch)],
		Commit:  r.commitIndex,
	})
}

func (r *Raft) handleAppend(peer string, m raftMessage) {
	if m.Term < r.term {
		// Index keeps this rejection harmless if the peer has since become the leader of r.term.
		r.send(peer, raftMessage{Type: "append_reply", Index: r.lastIndex()})
		return
	}
	r.role, r.leaderID = follower, peer
	r.postponeElection()
	if m.Index > r.lastIndex() || r.log[m.Index].Term != m.LogTerm {
		r.send(peer, raftMessage{Type: "append_reply", Index: minInt(m.Index-1, r.lastIndex())})
		return
	}
	from, entries := m.Index+1, m.Entries
	// BUG raft-truncate: matching entries are not skipped, so a delayed append removes the entries after it.
	if bug != "raft-truncate" {
		for len(entries) > 0 && from < len(r.log) && r.log[from].Term == entries[0].Term {
			from, entries = from+1, entries[1:]
		}
	}
	if len(entries) > 0 {
		r.saveEntries(from, entries)
	}
	matched := m.Index + len(m.Entries)
	if commit := minInt(m.Commit, matched); commit > r.commitIndex {
		r.commitIndex = commit
	}
	r.send(peer, raftMessage{Type: "append_reply", Index: matched, OK: true})
}

func (r *Raft) handleAppendReply(peer string, m raftMessage) {
	if r.role != leader || m.Term != r.term {
		return
	}
	if !m.OK {
		if m.Index+1 < r.nextIndex[peer] {
			r.nextIndex[peer] = m.Index + 1
			r.sendEntries(peer)
		}
		return
	}
	if m.Index >= r.nextIndex[peer] {
		r.nextIndex[peer] = m.Index + 1
	}
	if m.Index > r.matchIndex[peer] {
		r.matchIndex[peer] = m.Index
		if r.advanceCommit() {
			r.replicate()
		} else if m.Index < r.lastIndex() {
			r.sendEntries(peer)
		}
	}
}

// advanceCommit reports whether the commit index grew.
func (r *Raft) advanceCommit() bool {
	for index := r.lastIndex(); index > r.commitIndex; index-- {
		// BUG raft-commit-old-term: replicas of an earlier term's entry are counted (figure 8 of the paper).
		if r.log[index].Term != r.term && bug != "raft-commit-old-term" {
			break
		}
		replicas := 1
		for _, matched := range r.matchIndex {
			if matched >= index {
				replicas++
			}
		}
		if r.isMajority(replicas) {
			r.commitIndex = index
			return true
		}
	}
	return false
}

func minInt(a, b int) int {
	if a < b {
		return a
	}
	return b
}
