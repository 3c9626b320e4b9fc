// The broadcast node with which docs/walkthrough.md begins. It has two bugs, which that page finds and fixes.
package main

import (
	"bufio"
	"encoding/json"
	"log"
	"os"
	"sync"
	"time"
)

type object = map[string]any

type message struct {
	Src  string
	Body struct {
		Type    string
		MsgID   int      `json:"msg_id"`
		NodeID  string   `json:"node_id"`  // init
		NodeIDs []string `json:"node_ids"` // init
		Message int      // broadcast
		Values  []int    // batch, batch_ok
	}
}

var (
	mu     sync.Mutex // guards the variables below, and stdout
	self   string
	seen   = map[int]bool{}
	outbox = map[string]map[int]bool{} // for each peer, the values to send to it
)

const batchTimeout = 200 * time.Millisecond

func main() {
	go func() {
		for range time.Tick(batchTimeout) {
			flush()
		}
	}()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var request message
		if err := json.Unmarshal(lines.Bytes(), &request); err != nil {
			log.Fatal(err)
		}
		go handle(request)
	}
}

func handle(request message) {
	body := request.Body
	reply := object{"type": body.Type + "_ok", "in_reply_to": body.MsgID}
	switch body.Type {
	case "init":
		self = body.NodeID
		for _, id := range body.NodeIDs {
			if id != self {
				outbox[id] = map[int]bool{}
			}
		}
	case "broadcast":
		seen[body.Message] = true
		for _, values := range outbox {
			values[body.Message] = true
		}
	case "read":
		reply["messages"] = keys(seen)
	case "batch":
		for _, value := range body.Values {
			seen[value] = true
		}
		reply["values"] = body.Values
	case "batch_ok":
		for _, value := range body.Values {
			delete(outbox[request.Src], value)
		}
		return
	}
	send(request.Src, reply)
}

func flush() {
	mu.Lock()
	defer mu.Unlock()
	for peer, values := range outbox {
		if len(values) > 0 {
			send(peer, object{"type": "batch", "values": keys(values)})
			outbox[peer] = map[int]bool{}
		}
	}
}

func send(dest string, body object) {
	if err := json.NewEncoder(os.Stdout).Encode(object{"src": self, "dest": dest, "body": body}); err != nil {
		log.Fatal(err)
	}
}

func keys(set map[int]bool) []int {
	list := []int{} // A nil slice would be encoded as null.
	for value := range set {
		list = append(list, value)
	}
	return list
}
