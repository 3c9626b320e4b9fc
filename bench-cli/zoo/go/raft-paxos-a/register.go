package main

import (
	"hash/fnv"
	"math/rand"
	"time"
)

// kvOp is a request of the workload lin-kv.
type kvOp struct {
	Type  string `json:"type"`
	Key   int    `json:"key"`
	Value int    `json:"value,omitempty"`
	From  int    `json:"from,omitempty"`
	To    int    `json:"to,omitempty"`
}

// apply returns the register's next value, and the reply. nil is a missing key.
func (op kvOp) apply(value *int) (*int, obj) {
	switch {
	case op.Type == "write":
		return &op.Value, obj{}
	case value == nil:
		return nil, fail(errNoKey)
	case op.Type == "read":
		return value, obj{"value": *value}
	case *value != op.From:
		return value, fail(errPrecondition)
	}
	return &op.To, obj{}
}

// seedRandom keeps nodes that start together from drawing the same delays.
func seedRandom(id string) {
	h := fnv.New64a()
	h.Write([]byte(id))
	rand.Seed(time.Now().UnixNano() ^ int64(h.Sum64()))
}

func jitter(limit time.Duration) time.Duration { return time.Duration(rand.Int63n(int64(limit))) }
