package main

import "sync"

// startKafka is a single broker that syncs each change before anyone can see it.
func startKafka(n *Node) {
	// A record is a message or, with Offsets, a commit.
	type record struct {
		Key     string
		Msg     int
		Offsets map[string]int
	}
	var mu sync.Mutex
	logs := map[string][]int{}
	committed := map[string]int{}
	apply := func(r record) {
		if r.Key != "" {
			logs[r.Key] = append(logs[r.Key], r.Msg)
		}
		for key, offset := range r.Offsets {
			if offset >= committed[key] {
				committed[key] = offset
			}
		}
	}
	wal := openWAL(n.id, apply)
	store := func(r record) {
		wal.add(r)
		wal.flush()
		apply(r)
	}
	n.handlers["send"] = locked(&mu, func(m Msg) {
		r := decode[record](m)
		store(r)
		n.reply(m, Body{"type": "send_ok", "offset": len(logs[r.Key]) - 1})
	})
	n.handlers["commit_offsets"] = locked(&mu, func(m Msg) {
		store(decode[record](m))
		n.reply(m, Body{"type": "commit_offsets_ok"})
	})
	n.handlers["poll"] = locked(&mu, func(m Msg) {
		msgs := map[string][][2]int{}
		for key, from := range decode[record](m).Offsets {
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
