package main

import "time"

// startCounter keeps the total in lin-kv, so the nodes have no state to lose.
func startCounter(n *Node) {
	const timeout = 500 * time.Millisecond
	load := func() int {
		for {
			m, ok := n.call("lin-kv", Body{"type": "read", "key": "total"}, timeout)
			if ok && (m.Head.Type == "read_ok" || m.Head.Code == errNoKey) {
				return decode[struct{ Value int }](m).Value
			}
		}
	}
	n.handlers["read"] = func(m Msg) { n.reply(m, Body{"type": "read_ok", "value": load()}) }
	n.handlers["add"] = func(m Msg) {
		delta := decode[struct{ Delta int }](m).Delta
		for attempt := 0; attempt < 10; attempt++ {
			old := load()
			result, ok := n.call("lin-kv", Body{
				"type": "cas", "key": "total", "from": old, "to": old + delta, "create_if_not_exists": true,
			}, timeout)
			if ok && result.Head.Type == "cas_ok" {
				n.reply(m, Body{"type": "add_ok"})
				return
			}
			// Only a refusal proves that the delta was not added.
			refused := ok && result.Head.Code == errPrecondition
			if !bug("counter-retries-timed-out-cas") && !refused {
				n.reply(m, failure(errTimeout))
				return
			}
			time.Sleep(jitter(1, 30))
		}
		n.reply(m, failure(errUnavailable))
	}
}
