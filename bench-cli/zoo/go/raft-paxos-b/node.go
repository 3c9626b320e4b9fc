package main

import (
	"bufio"
	"encoding/json"
	"math/rand"
	"os"
	"sync"
	"time"
)

const (
	errTimeout      = 0
	errUnavailable  = 11
	errNoKey        = 20
	errPrecondition = 22
)

type Body = map[string]any

func failure(code int) Body { return Body{"type": "error", "code": code} }

type Msg struct {
	Src  string
	Body json.RawMessage
	Head struct {
		Type    string
		Code    int
		ID      int `json:"msg_id"`
		ReplyTo int `json:"in_reply_to"`
	} `json:"-"`
}

func decode[T any](m Msg) (v T) {
	must(json.Unmarshal(m.Body, &v))
	return v
}

type Node struct {
	id       string
	index    int
	peers    []string
	handlers map[string]func(Msg)
	outMu    sync.Mutex

	mu      sync.Mutex
	lastID  int
	waiting map[int]chan Msg
}

func (n *Node) majority() int { return (len(n.peers)+1)/2 + 1 }

func (n *Node) send(dest string, body Body) {
	line, err := json.Marshal(Body{"src": n.id, "dest": dest, "body": body})
	must(err)
	n.outMu.Lock()
	defer n.outMu.Unlock()
	os.Stdout.Write(append(line, '\n'))
}

func (n *Node) reply(to Msg, body Body) {
	body["in_reply_to"] = to.Head.ID
	n.send(to.Src, body)
}

// call returns false on a timeout, when the request may still take effect.
func (n *Node) call(dest string, body Body, timeout time.Duration) (Msg, bool) {
	ch := make(chan Msg, 1)
	n.mu.Lock()
	n.lastID++
	id := n.lastID
	n.waiting[id] = ch
	n.mu.Unlock()
	defer func() {
		n.mu.Lock()
		delete(n.waiting, id)
		n.mu.Unlock()
		if bug("gset-closed-channel") {
			close(ch)
		}
	}()
	request := Body{"msg_id": id}
	for k, v := range body {
		request[k] = v
	}
	n.send(dest, request)
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case m := <-ch:
		return m, true
	case <-timer.C:
		return Msg{}, false
	}
}

func (n *Node) deliver(m Msg) {
	n.mu.Lock()
	ch := n.waiting[m.Head.ReplyTo]
	delete(n.waiting, m.Head.ReplyTo)
	n.mu.Unlock()
	if ch != nil {
		ch <- m
	}
}

func serve(start func(*Node)) {
	n := &Node{handlers: map[string]func(Msg){}, waiting: map[int]chan Msg{}}
	// Replies to an earlier life of this node must not match new requests.
	n.lastID = int(time.Now().UnixMicro())
	in := bufio.NewScanner(os.Stdin)
	in.Buffer(nil, 64<<20)
	for in.Scan() {
		var m Msg
		must(json.Unmarshal(in.Bytes(), &m))
		must(json.Unmarshal(m.Body, &m.Head))
		switch handle := n.handlers[m.Head.Type]; {
		case m.Head.Type == "init":
			b := decode[struct {
				ID  string   `json:"node_id"`
				All []string `json:"node_ids"`
			}](m)
			n.id = b.ID
			for i, id := range b.All {
				if id == n.id {
					n.index = i
				} else {
					n.peers = append(n.peers, id)
				}
			}
			rand.Seed(int64(n.index) + 1)
			start(n)
			n.reply(m, Body{"type": "init_ok"})
		case m.Head.ReplyTo != 0:
			go n.deliver(m)
		case handle != nil:
			go handle(m)
		}
	}
}

// locked wraps a handler that runs entirely under one mutex.
func locked(mu *sync.Mutex, handle func(Msg)) func(Msg) {
	return func(m Msg) {
		mu.Lock()
		defer mu.Unlock()
		handle(m)
	}
}

func every(period time.Duration, f func()) {
	go func() {
		for {
			time.Sleep(period)
			f()
		}
	}()
}

func jitter(lo, hi int) time.Duration {
	return time.Duration(lo+rand.Intn(hi-lo)) * time.Millisecond
}
