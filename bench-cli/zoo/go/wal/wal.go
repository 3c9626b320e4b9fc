package main

import (
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
)

// WAL is a key-value store on one node, with a write-ahead log and group commit.
type WAL struct {
	file             *os.File // nil without DATA_DIR
	mu               sync.Mutex
	work, done       *sync.Cond
	data             map[int]int
	written, durable int // numbers of records
}

func newWAL(n *Node) Handler {
	w := &WAL{data: map[int]int{}}
	w.work, w.done = sync.NewCond(&w.mu), sync.NewCond(&w.mu)
	if dir := os.Getenv("DATA_DIR"); dir != "" {
		w.open(dir, n.ID+".wal")
	}
	go w.syncLoop()
	return w.handle
}

func record(key, value int) string {
	s := fmt.Sprint(key, value)
	return fmt.Sprintf("%s %08x\n", s, crc32.ChecksumIEEE([]byte(s)))
}

func (w *WAL) open(dir, name string) {
	var err error
	w.file, err = os.OpenFile(filepath.Join(dir, name), os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o644)
	must(err)
	log, err := io.ReadAll(w.file)
	must(err)
	valid := 0
	for _, line := range strings.SplitAfter(string(log), "\n") {
		var key, value int
		if _, err := fmt.Sscan(line, &key, &value); err != nil || line != record(key, value) {
			break // a torn tail, which nobody was told about
		}
		w.data[key] = value
		valid += len(line)
	}
	if bug != "wal-keeps-torn-tail" {
		must(w.file.Truncate(int64(valid)))
	}
	// The last process may have died before it synced what was just replayed.
	must(w.file.Sync())
	syncDir(dir)
}

func (w *WAL) handle(m Msg) (Obj, error) {
	var req struct{ Key, Value, From, To int }
	m.decode(&req)
	w.mu.Lock()
	defer w.mu.Unlock()
	// Reads and refusals wait too: they reveal earlier writes.
	defer w.awaitDurable()
	old, exists := w.data[req.Key]
	switch op := m.Head.Type; {
	case op == "write":
		w.put(req.Key, req.Value)
	case op != "read" && op != "cas":
		return nil, errUnsupported
	case !exists:
		return nil, errNoKey
	case op == "read":
		return Obj{"value": old}, nil
	case old != req.From:
		return nil, errMismatch
	default:
		w.put(req.Key, req.To)
	}
	return Obj{}, nil
}

func (w *WAL) put(key, value int) {
	if w.file != nil {
		_, err := w.file.WriteString(record(key, value))
		must(err)
	}
	w.data[key] = value
	if w.written == w.durable { // otherwise syncLoop is awake already
		w.work.Signal()
	}
	w.written++
}

func (w *WAL) awaitDurable() {
	for want := w.written; w.durable < want; {
		w.done.Wait()
	}
}

func (w *WAL) idle() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.written == w.durable
}

func (w *WAL) awaitWork() int {
	if bug == "wal-lost-wakeup" && w.idle() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.work.Wait()
		return w.written
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.written == w.durable {
		w.work.Wait()
	}
	return w.written
}

func (w *WAL) syncLoop() {
	for {
		upTo := w.awaitWork()
		if w.file != nil {
			must(w.file.Sync()) // without the lock, so that the next group can form
		}
		w.mu.Lock()
		if bug == "wal-late-watermark" {
			upTo = w.written
		}
		w.durable = upTo
		w.done.Broadcast()
		w.mu.Unlock()
	}
}
