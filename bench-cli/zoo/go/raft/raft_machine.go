package main

import (
	"sync"
	"time"
)

// maxReplyDelay is below the clients' timeout, because Maelstrom rejects replies to clients that have left.
const maxReplyDelay = 4 * time.Second

// RequestID identifies a client's request in the whole cluster.
type RequestID struct {
	Client string `json:"client"`
	MsgID  int    `json:"msg_id"`
}

// Command is a request of the lin-kv workload. Reads go through the log too.
type Command struct {
	Request RequestID `json:"request"`
	Type    string    `json:"type"`
	Key     int       `json:"key"`
	Value   int       `json:"value"`
	From    int       `json:"from"`
	To      int       `json:"to"`
}

// Machine is the replicated key-value store. The node that received a request answers it on applying it.
type Machine struct {
	node    *Node
	mu      sync.Mutex
	values  map[int]int
	waiting map[RequestID]time.Time // by when to reply
}

func newMachine(node *Node) *Machine {
	return &Machine{node: node, values: map[int]int{}, waiting: map[RequestID]time.Time{}}
}

func (m *Machine) expect(request RequestID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.waiting[request] = time.Now().Add(maxReplyDelay)
}

// apply executes committed entries. The caller holds m.mu.
func (m *Machine) apply(entries []Entry) {
	for _, entry := range entries {
		reply := m.execute(entry.Command)
		request := entry.Command.Request
		deadline, expected := m.waiting[request]
		delete(m.waiting, request)
		if expected && time.Now().Before(deadline) {
			reply["in_reply_to"] = request.MsgID
			m.node.Send(request.Client, reply)
		}
	}
}

func (m *Machine) execute(command Command) Object {
	value, exists := m.values[command.Key]
	switch {
	case command.Type == "write":
		m.values[command.Key] = command.Value
		return Object{"type": "write_ok"}
	case !exists:
		return failure(20, "key does not exist")
	case command.Type == "read":
		return Object{"type": "read_ok", "value": value}
	case value != command.From:
		return failure(22, "value differs")
	default:
		m.values[command.Key] = command.To
		return Object{"type": "cas_ok"}
	}
}
