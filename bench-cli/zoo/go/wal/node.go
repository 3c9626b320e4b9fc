package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

type Obj = map[string]any

// Code is a Maelstrom error code.
type Code int

const (
	errTimeout     Code = 0 // the only indefinite one here
	errUnsupported Code = 10
	errUnavailable Code = 11
	errNoKey       Code = 20
	errMismatch    Code = 22
)

func (c Code) Error() string { return fmt.Sprint("error ", int(c)) }

const (
	rpcTimeout = time.Second
	retryFor   = 3 * time.Second // leaves time to answer before the client gives up
)

type Msg struct {
	Src  string
	Body json.RawMessage
	Head Head `json:"-"`
}

type Head struct {
	Type      string
	MsgID     int64  `json:"msg_id"`
	InReplyTo *int64 `json:"in_reply_to"`
	Code      Code
}

func (m Msg) decode(v any) { must(json.Unmarshal(m.Body, v)) }

// Handler answers a request. Its errors are Codes.
type Handler func(Msg) (Obj, error)

type Node struct {
	ID  string   `json:"node_id"`
	IDs []string `json:"node_ids"`

	lastID  atomic.Int64
	outMu   sync.Mutex
	pending sync.Map // msg_id to chan Msg
}

func serve(start func(*Node) Handler) {
	n := &Node{}
	var handle Handler
	in := bufio.NewScanner(os.Stdin)
	in.Buffer(nil, 1<<26)
	for in.Scan() {
		var m Msg
		must(json.Unmarshal(in.Bytes(), &m))
		m.decode(&m.Head)
		switch {
		case m.Head.InReplyTo != nil:
			if ch, ok := n.pending.LoadAndDelete(*m.Head.InReplyTo); ok {
				ch.(chan Msg) <- m
			}
		case m.Head.Type == "init":
			if handle == nil {
				m.decode(n)
				handle = start(n)
			}
			n.reply(m, Obj{}, nil)
		case handle != nil: // after a restart, requests may overtake init
			go func() {
				body, err := handle(m)
				n.reply(m, body, err)
			}()
		}
	}
}

func (n *Node) send(dest string, body Obj) {
	line, err := json.Marshal(Obj{"src": n.ID, "dest": dest, "body": body})
	must(err)
	n.outMu.Lock()
	defer n.outMu.Unlock()
	_, err = os.Stdout.Write(append(line, '\n'))
	must(err)
}

func (n *Node) reply(m Msg, body Obj, err error) {
	if err != nil {
		body = Obj{"type": "error", "code": int(err.(Code)), "text": err.Error()}
	} else {
		body["type"] = m.Head.Type + "_ok"
	}
	body["in_reply_to"] = m.Head.MsgID
	n.send(m.Src, body)
}

func (n *Node) rpc(dest string, body Obj) (Msg, error) {
	id, ch := n.lastID.Add(1), make(chan Msg, 1)
	n.pending.Store(id, ch)
	defer n.pending.Delete(id)
	body["msg_id"] = id
	n.send(dest, body)
	timer := time.NewTimer(rpcTimeout)
	defer timer.Stop()
	select {
	case m := <-ch:
		if m.Head.Type == "error" {
			return m, m.Head.Code
		}
		return m, nil
	case <-timer.C:
		return Msg{}, errTimeout
	}
}

// read leaves *into as it is if the key does not exist.
func (n *Node) read(service, key string, into any) error {
	m, err := n.rpc(service, Obj{"type": "read", "key": key})
	if err == nil {
		m.decode(&struct{ Value any }{into})
	} else if err != errNoKey {
		return err
	}
	return nil
}

func (n *Node) cas(service, key string, from, to any) error {
	_, err := n.rpc(service, Obj{"type": "cas", "key": key, "from": from, "to": to, "create_if_not_exists": true})
	return err
}
