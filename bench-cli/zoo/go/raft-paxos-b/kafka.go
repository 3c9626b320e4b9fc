package main

import "sync"

// kafkaRecord is a commit if it has offsets, and otherwise a message.
type kafkaRecord struct {
	Key     string
	Msg     int
	Offsets map[string]int
}

// A durable broker for a cluster of one node.
func startKafka(n *Node) {
	var mu sync.Mutex
	logs, committed := map[string][]int{}, map[string]int{}
	apply := func(rec kafkaRecord) {
		if rec.Offsets == nil {
			logs[rec.Key] = append(logs[rec.Key], rec.Msg)
		}
		for key, offset := range rec.Offsets {
			committed[key] = max(committed[key], offset)
		}
	}
	journal := openJournal(n, apply)
	store := func(rec kafkaRecord) {
		journal.write(rec)
		journal.sync()
		apply(rec)
	}
	n.handlers["send"] = locked(&mu, func(m Msg) {
		rec := decode[kafkaRecord](m)
		store(rec)
		n.reply(m, Body{"type": "send_ok", "offset": len(logs[rec.Key]) - 1})
	})
	n.handlers["commit_offsets"] = locked(&mu, func(m Msg) {
		if rec := decode[kafkaRecord](m); len(rec.Offsets) > 0 {
			store(rec)
		}
		n.reply(m, Body{"type": "commit_offsets_ok"})
	})
	n.handlers["poll"] = locked(&mu, func(m Msg) {
		msgs := map[string][][2]int{}
		for key, from := range decode[kafkaRecord](m).Offsets {
			for i := from; i < len(logs[key]); i++ {
				msgs[key] = append(msgs[key], [2]int{i, logs[key][i]})
			}
		}
		n.reply(m, Body{"type": "poll_ok", "msgs": msgs})
	})
	n.handlers["list_committed_offsets"] = locked(&mu, func(m Msg) {
		offsets := map[string]int{}
		for _, key := range decode[struct{ Keys []string }](m).Keys {
			if offset, ok := committed[key]; ok {
				offsets[key] = offset
			}
		}
		n.reply(m, Body{"type": "list_committed_offsets_ok", "offsets": offsets})
	})
}
