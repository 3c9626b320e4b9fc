package main

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
)

// Journal is an append-only file of JSON lines. Without DATA_DIR it keeps nothing.
type Journal struct{ file *os.File }

func openJournal[T any](n *Node, replay func(T)) Journal {
	dir := os.Getenv("DATA_DIR")
	if dir == "" {
		return Journal{}
	}
	f, err := os.OpenFile(filepath.Join(dir, n.id+".journal"), os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o644)
	must(err)
	data, err := io.ReadAll(f)
	must(err)
	whole := bytes.LastIndexByte(data, '\n') + 1
	for _, line := range bytes.Split(data[:whole], []byte("\n")) {
		var record T
		if json.Unmarshal(line, &record) == nil {
			replay(record)
		}
	}
	if whole < len(data) && !bug("kafka-torn-tail") {
		must(f.Truncate(int64(whole)))
	}
	// The last life may have died between a write and its sync.
	must(f.Sync())
	return Journal{f}
}

func (j Journal) write(record any) {
	if j.file != nil {
		must(json.NewEncoder(j.file).Encode(record))
	}
}

func (j Journal) sync() {
	if j.file != nil {
		must(j.file.Sync())
	}
}
