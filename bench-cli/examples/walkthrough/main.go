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
		Values  []int    // values, values_ok
	}
}

var (
	mu     sync.Mutex // guards the variables below, and stdout
	self   string
	seen   = map[int]bool{}
	outbox = map[string]map[int]bool{} // for each peer, the values that it has not confirmed
)

const interval = 1000 * time.Millisecond

func main() {
	go func() {
		for range time.Tick(interval) {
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
		for peer := range outbox {
			send(peer, object{"type": "values", "values": []int{body.Message}})
		}
	case "read":
		reply["messages"] = keys(seen)
	case "values":
		for _, value := range body.Values {
			seen[value] = true
		}
		reply["values"] = body.Values
	case "values_ok":
		for _, value := range body.Values {
			delete(outbox[request.Src], value)
		}
		return
	}
	send(request.Src, reply)
}

// flush sends each peer the values in its outbox.
func flush() {
	mu.Lock()
	defer mu.Unlock()
	for peer, values := range outbox {
		if len(values) > 0 {
			send(peer, object{"type": "values", "values": keys(values)})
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
