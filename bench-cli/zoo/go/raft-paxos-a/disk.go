package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
)

// path names a file of this node, or is empty if state is kept in memory only.
func (n *node) path(suffix string) string {
	dir := os.Getenv("DATA_DIR")
	if dir == "" {
		return ""
	}
	must(os.MkdirAll(dir, 0o755))
	return filepath.Join(dir, n.id+suffix)
}

// load leaves v as it is on a first start.
func load(path string, v any) {
	if data, _ := os.ReadFile(path); len(data) > 0 {
		must(json.Unmarshal(data, v))
	}
}

// replace swaps the file's content atomically and durably.
func replace(path string, data []byte) {
	if path == "" {
		return
	}
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*")
	must(err)
	writeAndClose(f, data)
	must(os.Rename(f.Name(), path))
	syncDir(path)
}

func writeAndClose(f *os.File, data []byte) {
	_, err := f.Write(data)
	must(err)
	must(f.Sync())
	must(f.Close())
}

func syncDir(path string) {
	dir, err := os.Open(filepath.Dir(path))
	must(err)
	must(dir.Sync())
	must(dir.Close())
}

// wal is an append-only file with one JSON record on each line.
type wal struct{ f *os.File }

func openWAL(path string, replay func(record []byte)) wal {
	if path == "" {
		return wal{}
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	must(err)
	data, err := os.ReadFile(path)
	must(err)
	good := 0
	for {
		line, _, whole := bytes.Cut(data[good:], []byte("\n"))
		if !whole || !json.Valid(line) {
			break // a torn record was never acknowledged
		}
		replay(line)
		good += len(line) + 1
	}
	if good < len(data) && !bug("kafka-torn-tail") {
		must(f.Truncate(int64(good)))
	}
	// What was replayed may be in the page cache only.
	must(f.Sync())
	syncDir(path)
	return wal{f}
}

func (w wal) write(record any) {
	if w.f != nil {
		_, err := w.f.Write(append(encode(record), '\n'))
		must(err)
	}
}

func (w wal) sync() {
	if w.f != nil {
		must(w.f.Sync())
	}
}
