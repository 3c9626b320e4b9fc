package main

// Op is a lin-kv request.
type Op struct {
	Type  string `json:"type"`
	Key   int    `json:"key"`
	Value int    `json:"value"`
	From  int    `json:"from"`
	To    int    `json:"to"`
}

// Register is the state of one key.
type Register struct {
	Exists bool
	Value  int
}

func (r Register) apply(op Op) (Register, Body) {
	switch {
	case op.Type == "write":
		return Register{true, op.Value}, Body{"type": "write_ok"}
	case !r.Exists:
		return r, failure(errNoKey)
	case op.Type == "read":
		return r, Body{"type": "read_ok", "value": r.Value}
	case r.Value != op.From:
		return r, failure(errPrecondition)
	}
	return Register{true, op.To}, Body{"type": "cas_ok"}
}
