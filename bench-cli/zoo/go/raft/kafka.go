package main

import "sync"

// Kafka keeps logs in the memory of a single node, with one lock for each key.
type Kafka struct {
	node   *Node
	mu     sync.RWMutex
	topics map[string]*topic
}

type topic struct {
	mu        sync.Mutex
	messages  []int // indexed by offset
	committed int   // -1 before the first commit
}

func newKafka(node *Node) Handler {
	k := &Kafka{node: node, topics: map[string]*topic{}}
	return k.handle
}

func (k *Kafka) find(key string) *topic {
	k.mu.RLock()
	defer k.mu.RUnlock()
	return k.topics[key]
}

func (k *Kafka) findOrCreate(key string) *topic {
	if t := k.find(key); t != nil {
		return t
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	// BUG kafka-create-twice: no second lookup under the write lock, so a new topic can be replaced.
	if bug == "kafka-create-twice" || k.topics[key] == nil {
		k.topics[key] = &topic{committed: -1}
	}
	return k.topics[key]
}

func (k *Kafka) handle(message Message) {
	var body struct {
		Key     string
		Msg     int
		Keys    []string
		Offsets map[string]int
	}
	message.Decode(&body)
	reply := Object{"type": message.Type + "_ok"}
	switch message.Type {
	case "send":
		reply["offset"] = k.findOrCreate(body.Key).append(body.Msg)
	case "poll":
		records := map[string][][2]int{}
		for key, offset := range body.Offsets {
			if t := k.find(key); t != nil {
				records[key] = t.readFrom(offset)
			}
		}
		reply["msgs"] = records
	case "commit_offsets":
		for key, offset := range body.Offsets {
			k.findOrCreate(key).commit(offset)
		}
	case "list_committed_offsets":
		offsets := map[string]int{}
		for _, key := range body.Keys {
			if t := k.find(key); t != nil && t.lastCommitted() >= 0 {
				offsets[key] = t.lastCommitted()
			}
		}
		reply["offsets"] = offsets
	default:
		reply = failure(10, "unsupported request")
	}
	k.node.Reply(message, reply)
}

func (t *topic) append(message int) (offset int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.messages = append(t.messages, message)
	return len(t.messages) - 1
}

func (t *topic) readFrom(offset int) [][2]int {
	t.mu.Lock()
	defer t.mu.Unlock()
	records := [][2]int{}
	for ; offset < len(t.messages); offset++ {
		records = append(records, [2]int{offset, t.messages[offset]})
	}
	return records
}

func (t *topic) commit(offset int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if offset > t.committed {
		t.committed = offset
	}
}

func (t *topic) lastCommitted() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.committed
}
