package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
)

// WAL is a file of JSON lines. Without DATA_DIR it keeps nothing.
type WAL struct {
	file    *os.File
	written atomic.Int64 // records

	syncMu sync.Mutex
	synced int64
}

func syncDir(dir string) {
	d, err := os.Open(dir)
	must(err)
	must(d.Sync())
	must(d.Close())
}

// openWAL replays the records up to the first incomplete one.
func openWAL[T any](id string, replay func(T)) *WAL {
	dir := os.Getenv("DATA_DIR")
	if dir == "" {
		return &WAL{}
	}
	path := filepath.Join(dir, id+".wal")
	file, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	must(err)
	data, err := os.ReadFile(path)
	must(err)
	valid := 0
	for {
		line, _, whole := bytes.Cut(data[valid:], []byte("\n"))
		var record T
		if !whole || json.Unmarshal(line, &record) != nil {
			break
		}
		replay(record)
		valid += len(line) + 1
	}
	// Records behind a torn one would be invisible to the next recovery.
	if !bug("kafka-torn-tail-kept") {
		must(file.Truncate(int64(valid)))
	}
	// After a plain kill, what we replayed may be only in the page cache.
	must(file.Sync())
	syncDir(dir)
	return &WAL{file: file}
}

// add needs the caller's lock, which gives the records their order.
func (w *WAL) add(record any) {
	if w.file == nil {
		return
	}
	line, err := json.Marshal(record)
	must(err)
	_, err = w.file.Write(append(line, '\n'))
	must(err)
	w.written.Add(1)
}

// flush makes all records so far durable. Concurrent callers share an fsync.
func (w *WAL) flush() {
	need := w.written.Load()
	w.syncMu.Lock()
	defer w.syncMu.Unlock()
	if w.synced >= need {
		return
	}
	covered := w.written.Load()
	must(w.file.Sync())
	if bug("txn-group-commit-overclaims") {
		covered = w.written.Load()
	}
	w.synced = covered
}
