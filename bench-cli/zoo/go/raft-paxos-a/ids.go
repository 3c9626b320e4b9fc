package main

import (
	"fmt"
	"os"
	"sync"
)

const idBlock = 16

// IDs come from blocks that are reserved on disk, so most requests need no write.
func startIDs(n *node) {
	var mu sync.Mutex
	limit, path := 0, n.path(".ids")
	load(path, &limit)
	next := limit // the rest of the last block may have been used
	n.handlers["generate"] = func(message) obj {
		mu.Lock()
		defer mu.Unlock()
		if next == limit {
			limit += idBlock
			if bug("ids-rewrite-in-place") && path != "" {
				f, err := os.Create(path)
				must(err)
				writeAndClose(f, encode(limit))
			} else {
				replace(path, encode(limit))
			}
		}
		next++
		return obj{"id": fmt.Sprintf("%s-%d", n.id, next)}
	}
}
