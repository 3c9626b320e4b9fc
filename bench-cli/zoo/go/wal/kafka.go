package main

import (
	"sync"
	"time"
)

// Kafka keeps each log as one list in lin-kv.
type Kafka struct {
	n     *Node
	mu    sync.Mutex
	cache map[string][]int // saves send a read; the cas notices if it is stale
}

func newKafka(n *Node) Handler {
	return (&Kafka{n: n, cache: map[string][]int{}}).handle
}

func (k *Kafka) handle(m Msg) (Obj, error) {
	var req struct {
		Key     string
		Msg     int
		Keys    []string
		Offsets map[string]int
	}
	m.decode(&req)
	switch m.Head.Type {
	case "send":
		offset, err := k.send(req.Key, req.Msg)
		return Obj{"offset": offset}, err
	case "poll":
		msgs := map[string][][2]int{}
		for key, from := range req.Offsets {
			log, err := k.load(key)
			if err != nil {
				return nil, err
			}
			for i := from; i < len(log); i++ {
				msgs[key] = append(msgs[key], [2]int{i, log[i]})
			}
		}
		return Obj{"msgs": msgs}, nil
	case "commit_offsets":
		for key, offset := range req.Offsets {
			if err := k.commit(key, offset); err != nil {
				return nil, err
			}
		}
		return Obj{}, nil
	case "list_committed_offsets":
		offsets := map[string]int{}
		for _, key := range req.Keys {
			offset := -1
			if err := k.n.read("lin-kv", "commit/"+key, &offset); err != nil {
				return nil, err
			}
			if offset >= 0 {
				offsets[key] = offset
			}
		}
		return Obj{"offsets": offsets}, nil
	}
	return nil, errUnsupported
}

func (k *Kafka) send(key string, msg int) (int, error) {
	for start := time.Now(); time.Since(start) < retryFor; {
		log, err := k.cached(key)
		if err != nil {
			continue
		}
		if bug != "kafka-shared-slice" {
			log = log[:len(log):len(log)] // makes append copy
		}
		next := append(log, msg)
		if err = k.n.cas("lin-kv", "log/"+key, log, next); err == nil {
			k.remember(key, next)
			return len(log), nil
		}
		k.forget(key)
		if err != errMismatch {
			return 0, err
		}
	}
	return 0, errUnavailable
}

func (k *Kafka) commit(key string, offset int) error {
	for start := time.Now(); time.Since(start) < retryFor; {
		old := -1
		if k.n.read("lin-kv", "commit/"+key, &old) != nil {
			continue
		}
		if old >= offset || k.n.cas("lin-kv", "commit/"+key, old, offset) == nil {
			return nil
		}
	}
	return errTimeout
}

func (k *Kafka) load(key string) ([]int, error) {
	log := []int{}
	if err := k.n.read("lin-kv", "log/"+key, &log); err != nil {
		return nil, err
	}
	k.remember(key, log)
	return log, nil
}

func (k *Kafka) cached(key string) ([]int, error) {
	k.mu.Lock()
	log, ok := k.cache[key]
	k.mu.Unlock()
	if ok {
		return log, nil
	}
	return k.load(key)
}

func (k *Kafka) remember(key string, log []int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(log) > len(k.cache[key]) {
		k.cache[key] = log
	}
}

func (k *Kafka) forget(key string) {
	if bug != "kafka-evict-unlocked" {
		k.mu.Lock()
		defer k.mu.Unlock()
	}
	delete(k.cache, key)
}
