package main

// Op is a lin-kv request. The zero Op does nothing.
type Op struct {
	Type  string `json:"type"`
	Key   int    `json:"key"`
	Value int    `json:"value"`
	From  int    `json:"from"`
	To    int    `json:"to"`
}

type KV map[int]int

func (kv KV) apply(op Op) Body {
	old, exists := kv[op.Key]
	switch {
	case op.Type == "write":
		kv[op.Key] = op.Value
		return Body{"type": "write_ok"}
	case op.Type == "":
		return nil
	case !exists:
		return failure(errNoKey)
	case op.Type == "read":
		return Body{"type": "read_ok", "value": old}
	case old != op.From:
		return failure(errPrecondition)
	}
	kv[op.Key] = op.To
	return Body{"type": "cas_ok"}
}
