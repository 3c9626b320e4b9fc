package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
)

// startIDs reserves numbers on disk in blocks, and skips the rest of a block after a crash.
func startIDs(n *Node) {
	const block = 32
	dir := os.Getenv("DATA_DIR")
	path := filepath.Join(dir, n.id+".limit")
	var mu sync.Mutex
	next, limit := 0, 0
	if dir != "" {
		// On the first start there is no file, and we begin at zero.
		data, _ := os.ReadFile(path)
		limit, _ = strconv.Atoi(string(data))
		next = limit
	}
	reserve := func() {
		limit += block
		if dir == "" {
			return
		}
		// The rename replaces the old limit atomically.
		target := path + ".new"
		if bug("ids-limit-rewritten-in-place") {
			target = path
		}
		file, err := os.Create(target)
		must(err)
		_, err = file.WriteString(strconv.Itoa(limit))
		must(err)
		must(file.Sync())
		must(file.Close())
		if target != path {
			must(os.Rename(target, path))
		}
		syncDir(dir)
	}
	n.handlers["generate"] = locked(&mu, func(m Msg) {
		if next == limit {
			reserve()
		}
		next++
		n.reply(m, Body{"type": "generate_ok", "id": fmt.Sprintf("%s-%d", n.id, next)})
	})
}
