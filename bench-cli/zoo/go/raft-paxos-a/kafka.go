package main

import "sync"

// kafkaRecord is either a message or a commit of offsets.
type kafkaRecord struct {
	Key     string         `json:"key"`
	Msg     int            `json:"msg"`
	Offsets map[string]int `json:"offsets"`
}

// kafka is a durable broker that works alone.
type kafka struct {
	mu        sync.RWMutex
	disk      wal
	logs      map[string][]int
	committed map[string]int
}

func startKafka(n *node) {
	k := &kafka{logs: map[string][]int{}, committed: map[string]int{}}
	k.disk = openWAL(n.path(".kafka"), func(line []byte) { k.apply(parse[kafkaRecord](line)) })
	n.handlers["send"] = func(m message) obj { return obj{"offset": k.store(m)} }
	n.handlers["commit_offsets"] = func(m message) obj {
		k.store(m)
		return obj{}
	}
	n.handlers["poll"] = k.poll
	n.handlers["list_committed_offsets"] = k.list
}

func (k *kafka) apply(rec kafkaRecord) {
	if rec.Key != "" {
		k.logs[rec.Key] = append(k.logs[rec.Key], rec.Msg)
	}
	for key, offset := range rec.Offsets {
		if offset >= k.committed[key] {
			k.committed[key] = offset
		}
	}
}

// store makes the request durable before anyone can see it.
func (k *kafka) store(m message) (offset int) {
	rec := parse[kafkaRecord](m.Body)
	k.mu.Lock()
	defer k.mu.Unlock()
	k.disk.write(rec)
	k.disk.sync()
	k.apply(rec)
	return len(k.logs[rec.Key]) - 1
}

func (k *kafka) poll(m message) obj {
	req := parse[kafkaRecord](m.Body)
	k.mu.RLock()
	defer k.mu.RUnlock()
	msgs := map[string][][2]int{}
	for key, from := range req.Offsets {
		for i := from; i < len(k.logs[key]); i++ {
			msgs[key] = append(msgs[key], [2]int{i, k.logs[key][i]})
		}
	}
	return obj{"msgs": msgs}
}

func (k *kafka) committedOffset(key string) (int, bool) {
	k.mu.RLock()
	defer k.mu.RUnlock()
	offset, ok := k.committed[key]
	return offset, ok
}

func (k *kafka) list(m message) obj {
	keys := parse[struct{ Keys []string }](m.Body).Keys
	if bug("kafka-nested-rlock") {
		k.mu.RLock() // one consistent view of all keys
		defer k.mu.RUnlock()
	}
	offsets := map[string]int{}
	for _, key := range keys {
		if offset, ok := k.committedOffset(key); ok {
			offsets[key] = offset
		}
	}
	return obj{"offsets": offsets}
}
