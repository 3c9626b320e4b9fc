package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"sync"
	"time"
)

// Body is the body of an outgoing message.
type Body map[string]any

// Message is an incoming message.
type Message struct {
	Src  string          `json:"src"`
	Body json.RawMessage `json:"body"`
	Type string          `json:"-"`
}

// Decode unpacks the body into v.
func (m Message) Decode(v any) { must(json.Unmarshal(m.Body, v)) }

// Handler answers a request. Each call has its own goroutine.
type Handler func(Message) (Body, error)

// Code is one of Maelstrom's errors.
type Code int

const (
	errTimeout      Code = 0 // indefinite
	errNotSupported Code = 10
	errUnavailable  Code = 11
	errCrash        Code = 13 // indefinite
	errNoKey        Code = 20
	errPrecondition Code = 22
)

func (c Code) Error() string { return fmt.Sprintf("error %d", int(c)) }

type header struct {
	Type      string `json:"type"`
	MsgID     int64  `json:"msg_id"`
	InReplyTo *int64 `json:"in_reply_to"`
	Code      Code   `json:"code"`
}

// Node is the connection to the network.
type Node struct {
	ID  string   `json:"node_id"`
	All []string `json:"node_ids"`

	outMu sync.Mutex

	mu      sync.Mutex
	nextID  int64
	waiting map[int64]chan Message
}

func (n *Node) send(dest string, body Body) {
	line, err := json.Marshal(Body{"src": n.ID, "dest": dest, "body": body})
	must(err)
	n.outMu.Lock()
	defer n.outMu.Unlock()
	os.Stdout.Write(append(line, '\n'))
}

// Call sends a request and decodes the answer into reply, unless that is nil.
func (n *Node) Call(dest string, body Body, reply any, timeout time.Duration) error {
	ch := make(chan Message, 1)
	n.mu.Lock()
	n.nextID++
	id := n.nextID
	n.waiting[id] = ch
	n.mu.Unlock()

	request := Body{"msg_id": id}
	for k, v := range body {
		request[k] = v
	}
	n.send(dest, request)

	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case m := <-ch:
		var h header
		m.Decode(&h)
		if h.Type == "error" {
			return h.Code
		}
		if reply != nil {
			m.Decode(reply)
		}
		return nil
	case <-timer.C:
		n.forget(id)
		return errTimeout
	}
}

// forget ends a call and returns its channel, or nil if it had ended already.
func (n *Node) forget(id int64) chan Message {
	n.mu.Lock()
	defer n.mu.Unlock()
	ch := n.waiting[id]
	delete(n.waiting, id)
	return ch
}

func (n *Node) serve(handle Handler, m Message, id int64) {
	body, err := handle(m)
	if err != nil {
		code := errCrash
		errors.As(err, &code)
		body = Body{"type": "error", "code": code, "text": err.Error()}
	} else {
		body["type"] = m.Type + "_ok"
	}
	body["in_reply_to"] = id
	n.send(m.Src, body)
}

func run(start func(*Node) Handler) {
	// Ids start at the clock, so that replies to an earlier life match nothing.
	n := &Node{nextID: time.Now().UnixMicro(), waiting: map[int64]chan Message{}}
	var handle Handler
	in := bufio.NewScanner(os.Stdin)
	in.Buffer(nil, 64<<20)
	for in.Scan() {
		var m Message
		var h header
		must(json.Unmarshal(in.Bytes(), &m))
		m.Decode(&h)
		m.Type = h.Type
		switch {
		case h.InReplyTo != nil:
			if ch := n.forget(*h.InReplyTo); ch != nil {
				ch <- m
			}
		case h.Type == "init":
			if handle == nil {
				m.Decode(n)
				handle = start(n)
			}
			n.send(m.Src, Body{"type": "init_ok", "in_reply_to": h.MsgID})
		case handle != nil:
			go n.serve(handle, m, h.MsgID)
		}
	}
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
