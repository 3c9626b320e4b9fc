// A batching broadcast node for the Gossip Glomers challenges 3b to 3e, with only the standard library.
//
// The node that gets a value from a client sends it directly to all other nodes. It collects values for one
// batch timeout and sends them in one message. Batches are retransmitted until they are acknowledged, so they
// survive partitions and message loss. Values are kept only in memory, so they do not survive a kill.
//
//	go build -o broadcast broadcast.go
//	bench-cli test --challenge 3d --bin ./broadcast -- -batch-timeout 200ms
package main

import (
	"encoding/json"
	"flag"
	"io"
	"log"
	"os"
	"time"
)

// retransmitAfter must exceed the round-trip time, which is 200 ms in challenges 3d and 3e.
const retransmitAfter = time.Second

// A message has the fields of every message type that this node receives.
type message struct {
	Src  string `json:"src"`
	Body struct {
		Type      string   `json:"type"`
		MsgID     int      `json:"msg_id"`
		InReplyTo int      `json:"in_reply_to"`
		NodeID    string   `json:"node_id"`  // init
		NodeIDs   []string `json:"node_ids"` // init
		Message   int      `json:"message"`  // broadcast
		Values    []int    `json:"values"`   // batch
	} `json:"body"`
}

type object = map[string]any

// A batch has been sent to one peer, which has not acknowledged it yet.
type batch struct {
	peer   string
	values []int
	sentAt time.Time
}

// Only the loop in main uses a node, so it needs no lock.
type node struct {
	id           string
	peers        []string
	batchTimeout time.Duration
	out          *json.Encoder

	seen    map[int]bool
	values  []int            // the keys of seen, in order of arrival
	pending []int            // values for the next batch
	flushAt <-chan time.Time // nil while nothing is pending

	lastMsgID int
	unacked   map[int]batch // by msg_id
}

func main() {
	batchTimeout := flag.Duration("batch-timeout", defaultBatchTimeout(),
		"how long to collect values before sending them; BATCH_TIMEOUT_MS sets the default")
	flag.Parse()

	n := node{
		batchTimeout: *batchTimeout,
		out:          json.NewEncoder(os.Stdout),
		seen:         map[int]bool{},
		values:       []int{}, // A nil slice would be encoded as null.
		unacked:      map[int]batch{},
	}
	inbox := make(chan message)
	go readMessages(inbox)
	retransmissions := time.NewTicker(retransmitAfter)
	for {
		select {
		case request, open := <-inbox:
			if !open {
				return
			}
			n.handle(request)
		case <-n.flushAt:
			n.flush()
		case <-retransmissions.C:
			n.retransmit()
		}
	}
}

// defaultBatchTimeout reads the environment variable that `bench-cli sweep` sets for each run.
func defaultBatchTimeout() time.Duration {
	ms := os.Getenv("BATCH_TIMEOUT_MS")
	if ms == "" {
		return 300 * time.Millisecond
	}
	timeout, err := time.ParseDuration(ms + "ms")
	if err != nil {
		log.Fatalf("invalid BATCH_TIMEOUT_MS %q; use a number of milliseconds", ms)
	}
	return timeout
}

// readMessages decodes stdin, and closes inbox at its end.
func readMessages(inbox chan<- message) {
	defer close(inbox)
	in := json.NewDecoder(os.Stdin)
	for {
		var request message
		if err := in.Decode(&request); err == io.EOF {
			return
		} else if err != nil {
			log.Fatalf("cannot read a message: %v", err)
		}
		inbox <- request
	}
}

func (n *node) handle(request message) {
	switch body := request.Body; body.Type {
	case "init":
		n.id = body.NodeID
		for _, id := range body.NodeIDs {
			if id != n.id {
				n.peers = append(n.peers, id)
			}
		}
		n.reply(request, object{})
	case "topology": // Ignored: every node is a neighbour.
		n.reply(request, object{})
	case "broadcast":
		if n.store(body.Message) {
			n.pending = append(n.pending, body.Message)
			if n.flushAt == nil {
				n.flushAt = time.After(n.batchTimeout)
			}
		}
		n.reply(request, object{})
	case "read":
		n.reply(request, object{"messages": n.values})
	case "batch":
		for _, value := range body.Values {
			n.store(value)
		}
		n.reply(request, object{})
	case "batch_ok":
		delete(n.unacked, body.InReplyTo)
	default:
		log.Printf("ignoring a message of type %q from %s", body.Type, request.Src)
	}
}

// store adds a value, and reports whether it is new.
func (n *node) store(value int) bool {
	if n.seen[value] {
		return false
	}
	n.seen[value] = true
	n.values = append(n.values, value)
	return true
}

// flush sends the pending values to every peer.
func (n *node) flush() {
	for _, peer := range n.peers {
		n.lastMsgID++
		n.sendBatch(n.lastMsgID, batch{peer: peer, values: n.pending})
	}
	n.pending, n.flushAt = nil, nil
}

// retransmit resends overdue batches. They keep their msg_id, so a late acknowledgement still counts.
func (n *node) retransmit() {
	for msgID, b := range n.unacked {
		if time.Since(b.sentAt) >= retransmitAfter {
			n.sendBatch(msgID, b)
		}
	}
}

func (n *node) sendBatch(msgID int, b batch) {
	b.sentAt = time.Now()
	n.unacked[msgID] = b
	n.send(b.peer, object{"type": "batch", "msg_id": msgID, "values": b.values})
}

func (n *node) reply(request message, body object) {
	body["type"] = request.Body.Type + "_ok"
	body["in_reply_to"] = request.Body.MsgID
	n.send(request.Src, body)
}

func (n *node) send(dest string, body object) {
	if err := n.out.Encode(object{"src": n.id, "dest": dest, "body": body}); err != nil {
		log.Fatalf("cannot write a message: %v", err)
	}
}
