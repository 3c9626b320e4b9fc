package main

import "time"

const kvTimeout = 500 * time.Millisecond

// The counter is one key of lin-kv.
func startCounter(n *Node) {
	load := func() (int, bool) {
		m, ok := n.call("lin-kv", Body{"type": "read", "key": "total"}, kvTimeout)
		if !ok {
			return 0, false
		}
		return decode[struct{ Value int }](m).Value, m.Head.Type == "read_ok" || m.Head.Code == errNoKey
	}
	persistently := func(attempt func(Msg) Body) func(Msg) {
		return func(m Msg) {
			for i := 0; i < 8; i++ {
				if answer := attempt(m); answer != nil {
					n.reply(m, answer)
					return
				}
				time.Sleep(jitter(1, 20))
			}
			n.reply(m, failure(errTimeout))
		}
	}
	n.handlers["read"] = persistently(func(Msg) Body {
		if total, ok := load(); ok {
			return Body{"type": "read_ok", "value": total}
		}
		return nil
	})
	n.handlers["add"] = persistently(func(m Msg) Body {
		total, ok := load()
		if !ok {
			return nil
		}
		sum := total + decode[struct{ Delta int }](m).Delta
		answer, ok := n.call("lin-kv", Body{"type": "cas", "key": "total", "from": total, "to": sum, "create_if_not_exists": true}, kvTimeout)
		switch {
		case answer.Head.Type == "cas_ok":
			return Body{"type": "add_ok"}
		case !ok && !bug("counter-retry-timeout"):
			return failure(errTimeout)
		}
		return nil
	})
}
