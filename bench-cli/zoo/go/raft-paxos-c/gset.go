package main

import (
	"sort"
	"sync"
	"time"
)

// GSet gossips its whole state, which repairs any loss.
type GSet struct {
	mu       sync.RWMutex
	elements map[int]bool
}

func (s *GSet) add(elements ...int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range elements {
		s.elements[e] = true
	}
}

func (s *GSet) size() int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return len(s.elements)
}

func (s *GSet) list() []int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	size := len(s.elements)
	if bug("gset-nested-read-lock") {
		size = s.size()
	}
	all := make([]int, 0, size)
	for e := range s.elements {
		all = append(all, e)
	}
	sort.Ints(all)
	return all
}

func startGSet(n *Node) {
	s := &GSet{elements: map[int]bool{}}
	n.handlers["add"] = func(m Msg) {
		s.add(decode[struct{ Element int }](m).Element)
		n.reply(m, Body{"type": "add_ok"})
	}
	n.handlers["read"] = func(m Msg) {
		n.reply(m, Body{"type": "read_ok", "value": s.list()})
	}
	n.handlers["merge"] = func(m Msg) {
		s.add(decode[struct{ Elements []int }](m).Elements...)
	}
	every(300*time.Millisecond, func() {
		if s.size() == 0 {
			return
		}
		all := s.list()
		for _, peer := range n.peers {
			n.send(peer, Body{"type": "merge", "elements": all})
		}
	})
}
