package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
)

const idBlock = 32

// ids hands out "node-number". It reserves numbers on disk a block at a time,
// and after a restart skips what was left of the block.
type ids struct {
	node *Node
	path string // empty without a data directory

	last  atomic.Int64 // the last number taken
	limit atomic.Int64 // the last number reserved
	mu    sync.Mutex   // one reservation at a time
}

func newIDs(n *Node) Handler {
	s := &ids{node: n}
	if dir := os.Getenv("DATA_DIR"); dir != "" {
		s.path = filepath.Join(dir, n.ID+".limit")
		if text, err := os.ReadFile(s.path); !os.IsNotExist(err) {
			must(err)
			limit, err := strconv.ParseInt(string(text), 10, 64)
			must(err)
			s.last.Store(limit)
			s.limit.Store(limit)
		}
	}
	return s.handle
}

func (s *ids) handle(m Message) (Body, error) {
	if m.Type != "generate" {
		return nil, errNotSupported
	}
	number := s.last.Add(1)
	if number > s.limit.Load() {
		s.reserve(number)
	}
	return Body{"id": fmt.Sprintf("%s-%d", s.node.ID, number)}, nil
}

// reserve raises the limit until it covers number.
func (s *ids) reserve(number int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for number > s.limit.Load() {
		if bug("ids-early-limit") {
			s.save(s.limit.Add(idBlock))
		} else {
			s.save(s.limit.Load() + idBlock)
			s.limit.Add(idBlock)
		}
	}
}

// save replaces the file atomically.
func (s *ids) save(limit int64) {
	if s.path == "" {
		return
	}
	f, err := os.Create(s.path + ".tmp")
	must(err)
	_, err = fmt.Fprint(f, limit)
	must(err)
	must(f.Sync())
	must(f.Close())
	must(os.Rename(f.Name(), s.path))
	if !bug("ids-no-dir-sync") {
		dir, err := os.Open(filepath.Dir(s.path))
		must(err)
		must(dir.Sync())
		must(dir.Close())
	}
}
