package main

import (
	"sync"
	"time"
)

const (
	kvTimeout  = time.Second
	kvAttempts = 10
)

// kafka keeps each log as a list in lin-kv, and appends by compare-and-set.
type kafka struct {
	node *Node

	mu    sync.Mutex
	locks map[string]*sync.Mutex // one local sender per key at a time
	cache map[string][]int       // the last known logs; saves a read per send
}

func newKafka(n *Node) Handler {
	k := &kafka{node: n, locks: map[string]*sync.Mutex{}, cache: map[string][]int{}}
	return k.handle
}

func (k *kafka) handle(m Message) (Body, error) {
	var req struct {
		Key     string
		Msg     int
		Keys    []string
		Offsets map[string]int
	}
	m.Decode(&req)
	switch m.Type {
	case "send":
		offset, err := k.send(req.Key, req.Msg)
		return Body{"offset": offset}, err
	case "poll":
		msgs := map[string][][2]int{}
		for key, from := range req.Offsets {
			var entries []int
			if err := k.read("log/"+key, &entries); err != nil {
				return nil, err
			}
			for i := from; i < len(entries); i++ {
				msgs[key] = append(msgs[key], [2]int{i, entries[i]})
			}
		}
		return Body{"msgs": msgs}, nil
	case "commit_offsets":
		for key, offset := range req.Offsets {
			if err := k.commit(key, offset); err != nil {
				return nil, err
			}
		}
		return Body{}, nil
	case "list_committed_offsets":
		offsets := map[string]int{}
		for _, key := range req.Keys {
			offset := -1
			if err := k.read("commit/"+key, &offset); err != nil {
				return nil, err
			}
			if offset >= 0 {
				offsets[key] = offset
			}
		}
		return Body{"offsets": offsets}, nil
	}
	return nil, errNotSupported
}

// read leaves value as it is if the key does not exist.
func (k *kafka) read(key string, value any) error {
	reply := struct{ Value any }{value}
	err := k.node.Call("lin-kv", Body{"type": "read", "key": key}, &reply, kvTimeout)
	if err == errNoKey {
		return nil
	}
	return err
}

func (k *kafka) cas(key string, from, to any) error {
	body := Body{"type": "cas", "key": key, "from": from, "to": to, "create_if_not_exists": true}
	return k.node.Call("lin-kv", body, nil, kvTimeout)
}

func (k *kafka) send(key string, msg int) (int, error) {
	k.mu.Lock()
	if k.locks[key] == nil {
		k.locks[key] = new(sync.Mutex)
	}
	lock := k.locks[key]
	entries := append([]int{}, k.cache[key]...)
	k.mu.Unlock()

	lock.Lock()
	defer lock.Unlock()
	for i := 0; i < kvAttempts; i++ {
		longer := append(entries, msg)
		err := k.cas("log/"+key, entries, longer)
		if err == nil {
			k.remember(key, longer)
			return len(entries), nil
		}
		if err != errPrecondition && !bug("kafka-retry-timeout") {
			return 0, err
		}
		// Another send came first.
		entries = []int{}
		if err := k.read("log/"+key, &entries); err != nil {
			return 0, err
		}
	}
	return 0, errUnavailable
}

// remember is called with the lock of the key held.
func (k *kafka) remember(key string, entries []int) {
	if !bug("kafka-cache-key-lock") {
		k.mu.Lock()
		defer k.mu.Unlock()
	}
	k.cache[key] = entries
}

// commit raises the committed offset, and never lowers it.
func (k *kafka) commit(key string, offset int) error {
	for i := 0; i < kvAttempts; i++ {
		old := -1
		if err := k.read("commit/"+key, &old); err != nil || old >= offset {
			return err
		}
		if err := k.cas("commit/"+key, old, offset); err != errPrecondition {
			return err
		}
	}
	return errTimeout // other keys of the request may be committed
}
