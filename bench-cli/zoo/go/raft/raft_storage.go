package main

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
)

// Entry is one position in the Raft log.
type Entry struct {
	Term    int     `json:"term"`
	Command Command `json:"command"`
}

// Storage is Raft's persistent state, backed by an append-only file if $DATA_DIR is set.
// Only processes crash, not machines, so a completed write is durable without fsync.
type Storage struct {
	term     int
	votedFor string
	log      []Entry // log[0] is a sentinel
	file     *os.File
}

// record is one line of the file. Entries replace the log from index From on.
type record struct {
	Term     int
	VotedFor string
	From     int
	Entries  []Entry
}

func openStorage(id string) Storage {
	s := Storage{log: []Entry{{}}}
	directory := os.Getenv("DATA_DIR")
	if directory == "" {
		return s
	}
	file, err := os.OpenFile(filepath.Join(directory, id+".raft"), os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o644)
	must(err)
	data, err := io.ReadAll(file)
	must(err)
	if complete := bytes.LastIndexByte(data, '\n') + 1; complete < len(data) {
		// Discard a record that a crash cut short.
		must(file.Truncate(int64(complete)))
		data = data[:complete]
	}
	for records := json.NewDecoder(bytes.NewReader(data)); records.More(); {
		var r record
		must(records.Decode(&r))
		s.term, s.votedFor, s.log = r.Term, r.VotedFor, append(s.log[:r.From], r.Entries...)
	}
	s.file = file
	return s
}

func (s *Storage) lastIndex() int {
	return len(s.log) - 1
}

func (s *Storage) saveVote(term int, votedFor string) {
	s.term, s.votedFor = term, votedFor
	s.saveEntries(len(s.log), nil)
}

// saveEntries replaces the log from index from on.
func (s *Storage) saveEntries(from int, entries []Entry) {
	s.log = append(s.log[:from], entries...)
	if s.file != nil {
		must(json.NewEncoder(s.file).Encode(record{s.term, s.votedFor, from, entries}))
	}
}
