// A zoo of Maelstrom nodes. The first argument selects the node, and the
// environment variable BUG one of the mistakes listed in bugs.tsv.
package main

import (
	"bufio"
	"encoding/json"
	"log"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

var selected = os.Getenv("BUG")

func bug(name string) bool { return selected == name }

// Maelstrom's error codes. Only errTimeout leaves the outcome open.
const (
	errTimeout      = 0
	errNotSupported = 10
	errUnavailable  = 11
	errNoKey        = 20
	errPrecondition = 22
	errConflict     = 30
)

type obj = map[string]any

func fail(code int) obj { return obj{"type": "error", "code": code} }

type message struct {
	Src  string          `json:"src"`
	Body json.RawMessage `json:"body"`
	head struct {
		Type      string `json:"type"`
		MsgID     int64  `json:"msg_id"`
		InReplyTo int64  `json:"in_reply_to"`
		Code      int    `json:"code"`
	}
}

func parse[T any](data []byte) (v T) {
	must(json.Unmarshal(data, &v))
	return v
}

func encode(v any) []byte {
	data, err := json.Marshal(v)
	must(err)
	return data
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

type node struct {
	id       string
	all      []string
	peers    []string
	handlers map[string]func(message) obj
	lastID   atomic.Int64
	out      sync.Mutex
	mu       sync.Mutex
	waiting  map[int64]chan message
}

func (n *node) majority() int { return len(n.all)/2 + 1 }

func (n *node) send(dest string, body obj) {
	line := append(encode(obj{"src": n.id, "dest": dest, "body": body}), '\n')
	n.out.Lock()
	defer n.out.Unlock()
	os.Stdout.Write(line)
}

// call sends a request, and reports whether the reply came in time.
func (n *node) call(dest string, body obj, timeout time.Duration) (message, bool) {
	id, reply := n.lastID.Add(1), make(chan message, 1)
	n.mu.Lock()
	n.waiting[id] = reply
	n.mu.Unlock()
	request := obj{}
	for k, v := range body {
		request[k] = v
	}
	request["msg_id"] = id
	n.send(dest, request)
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case m := <-reply:
		return m, true
	case <-timer.C:
		n.mu.Lock()
		delete(n.waiting, id)
		n.mu.Unlock()
		return message{}, false
	}
}

func (n *node) handle(m message) {
	reply := fail(errNotSupported)
	if h := n.handlers[m.head.Type]; h != nil {
		reply = h(m)
	}
	if reply == nil {
		return
	}
	if reply["type"] == nil {
		reply["type"] = m.head.Type + "_ok"
	}
	reply["in_reply_to"] = m.head.MsgID
	n.send(m.Src, reply)
}

func main() {
	kinds := map[string]func(*node){
		"raft": startRaft, "paxos": startPaxos, "broadcast": startBroadcast,
		"counter": startCounter, "kafka": startKafka, "ids": startIDs, "txn": startTxn,
	}
	if len(os.Args) < 2 || kinds[os.Args[1]] == nil {
		log.Fatal("usage: node raft|paxos|broadcast|counter|kafka|ids|txn")
	}
	n := &node{handlers: map[string]func(message) obj{}, waiting: map[int64]chan message{}}
	// A reply to a request from before a restart must not match a new one.
	n.lastID.Store(time.Now().UnixMicro())
	in := bufio.NewScanner(os.Stdin)
	in.Buffer(nil, 64<<20)
	for in.Scan() {
		m := parse[message](in.Bytes())
		must(json.Unmarshal(m.Body, &m.head))
		switch {
		case m.head.Type == "init" && n.id == "":
			b := parse[struct {
				ID  string   `json:"node_id"`
				All []string `json:"node_ids"`
			}](m.Body)
			n.id, n.all = b.ID, b.All
			for _, p := range n.all {
				if p != n.id {
					n.peers = append(n.peers, p)
				}
			}
			kinds[os.Args[1]](n)
			n.send(m.Src, obj{"type": "init_ok", "in_reply_to": m.head.MsgID})
		case n.id == "":
			// Peers may write to a restarted node before it has recovered.
		case m.head.InReplyTo != 0:
			n.mu.Lock()
			if reply := n.waiting[m.head.InReplyTo]; reply != nil {
				delete(n.waiting, m.head.InReplyTo)
				reply <- m
			}
			n.mu.Unlock()
		default:
			go n.handle(m)
		}
	}
}
