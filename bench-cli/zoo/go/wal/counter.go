package main

import (
	"fmt"
	"time"
)

// Counter keeps the sum in one key of seq-kv.
type Counter struct{ n *Node }

func newCounter(n *Node) Handler { return Counter{n}.handle }

func (c Counter) handle(m Msg) (Obj, error) {
	var req struct{ Delta int }
	m.decode(&req)
	switch m.Head.Type {
	case "add":
		return Obj{}, c.add(req.Delta)
	case "read":
		for start := time.Now(); time.Since(start) < retryFor; {
			if sum, err := c.sum(); err == nil {
				return Obj{"value": sum}, nil
			}
		}
		return nil, errUnavailable
	}
	return nil, errUnsupported
}

func (c Counter) add(delta int) error {
	for start := time.Now(); time.Since(start) < retryFor; {
		var sum int
		if c.n.read("seq-kv", "sum", &sum) != nil {
			continue
		}
		err := c.n.cas("seq-kv", "sum", sum, sum+delta)
		retry := err == errMismatch
		if bug == "counter-retry-timeout" {
			retry = err != nil
		}
		if !retry {
			return err
		}
	}
	return errUnavailable
}

// sum first writes something new, since seq-kv may otherwise answer from an old state.
func (c Counter) sum() (sum int, err error) {
	token := fmt.Sprint(c.n.ID, "-", c.n.lastID.Add(1))
	if _, err = c.n.rpc("seq-kv", Obj{"type": "write", "key": "barrier", "value": token}); err == nil {
		err = c.n.read("seq-kv", "sum", &sum)
	}
	return sum, err
}
