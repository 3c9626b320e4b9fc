// Maelstrom nodes with optional bugs. The first argument selects the node, and $BUG one bug of ../../bugs.tsv.
package main

import (
	"bufio"
	"encoding/json"
	"log"
	"os"
	"sync"
)

var bug = os.Getenv("BUG")

var constructors = map[string]func(*Node) Handler{
	"broadcast": newBroadcast,
	"kafka":     newKafka,
	"raft":      newRaft,
}

// Object is the body of an outgoing message.
type Object = map[string]any

// Handler processes one message. Each call has its own goroutine.
type Handler func(Message)

// Message is an incoming message. Type and ID are copied from its body.
type Message struct {
	Src  string          `json:"src"`
	Body json.RawMessage `json:"body"`
	Type string          `json:"-"`
	ID   int             `json:"-"`
}

// Decode parses the body into target.
func (m Message) Decode(target any) {
	must(json.Unmarshal(m.Body, target))
}

// Node is this process's place in the cluster.
type Node struct {
	ID     string
	Peers  []string
	stdout sync.Mutex
}

// Send writes one message without waiting for an answer.
func (n *Node) Send(dest string, body any) {
	line, err := json.Marshal(Object{"src": n.ID, "dest": dest, "body": body})
	must(err)
	n.stdout.Lock()
	defer n.stdout.Unlock()
	_, err = os.Stdout.Write(append(line, '\n'))
	must(err)
}

// Reply sends body as the answer to request.
func (n *Node) Reply(request Message, body Object) {
	body["in_reply_to"] = request.ID
	n.Send(request.Src, body)
}

func failure(code int, text string) Object {
	return Object{"type": "error", "code": code, "text": text}
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func parseMessage(line []byte) Message {
	var message Message
	must(json.Unmarshal(line, &message))
	var header struct {
		Type string
		ID   int `json:"msg_id"`
	}
	message.Decode(&header)
	message.Type, message.ID = header.Type, header.ID
	return message
}

func newNode(init Message) *Node {
	var body struct {
		ID  string   `json:"node_id"`
		IDs []string `json:"node_ids"`
	}
	init.Decode(&body)
	node := &Node{ID: body.ID}
	for _, id := range body.IDs {
		if id != body.ID {
			node.Peers = append(node.Peers, id)
		}
	}
	return node
}

func main() {
	if len(os.Args) < 2 || constructors[os.Args[1]] == nil {
		log.Fatal("usage: zoo broadcast|kafka|raft")
	}
	var handle Handler
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, 1<<28)
	for lines.Scan() {
		// Messages that reach a restarted node before init are dropped.
		if message := parseMessage(lines.Bytes()); handle != nil {
			go handle(message)
		} else if message.Type == "init" {
			node := newNode(message)
			handle = constructors[os.Args[1]](node)
			node.Reply(message, Object{"type": "init_ok"})
		}
	}
	must(lines.Err())
}
