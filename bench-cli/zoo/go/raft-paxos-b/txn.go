package main

import (
	"sort"
	"sync"
)

type row struct {
	sync.Mutex
	list []any
}

// Table serves txn-list-append on one node, with two-phase locking of rows.
type Table struct {
	mu   sync.RWMutex
	rows map[int]*row
}

func startTxn(n *Node) {
	t := &Table{rows: map[int]*row{}}
	n.handlers["txn"] = func(m Msg) {
		ops := decode[struct{ Txn [][3]any }](m).Txn
		t.run(ops)
		n.reply(m, Body{"type": "txn_ok", "txn": ops})
	}
}

func (t *Table) find(key int) *row {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.rows[key]
}

func (t *Table) create(key int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.rows[key] == nil {
		t.rows[key] = &row{}
	}
}

func (t *Table) resolve(keys []int) map[int]*row {
	t.mu.RLock()
	defer t.mu.RUnlock()
	rows := map[int]*row{}
	for _, key := range keys {
		if bug("txn-nested-rlock") {
			rows[key] = t.find(key)
		} else {
			rows[key] = t.rows[key]
		}
	}
	return rows
}

func (t *Table) run(ops [][3]any) {
	var keys []int
	for _, op := range ops {
		key := int(op[1].(float64))
		if t.find(key) == nil {
			t.create(key)
		}
		keys = append(keys, key)
	}
	rows := t.resolve(keys)
	// One order of row locks, so that transactions cannot wait in a cycle.
	sort.Ints(keys)
	for i, key := range keys {
		if i == 0 || key != keys[i-1] {
			rows[key].Lock()
			defer rows[key].Unlock()
		}
	}
	for i, op := range ops {
		r := rows[int(op[1].(float64))]
		if op[0] == "append" {
			r.list = append(r.list, op[2])
		} else {
			ops[i][2] = append([]any(nil), r.list...)
		}
	}
}
