package main

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"sync"
)

const idBlock = 100

// IDs hands out numbers from blocks that it has reserved on disk.
type IDs struct {
	n           *Node
	dir         string
	mu          sync.Mutex
	next, limit int
}

func newIDs(n *Node) Handler {
	g := &IDs{n: n, dir: os.Getenv("DATA_DIR")}
	if g.dir != "" {
		if data, err := os.ReadFile(filepath.Join(g.dir, n.ID+".limit")); !os.IsNotExist(err) {
			must(err)
			_, err = fmt.Sscan(string(data), &g.limit)
			must(err)
			g.next = g.limit
		}
	}
	return g.handle
}

func (g *IDs) handle(m Msg) (Obj, error) {
	if m.Head.Type != "generate" {
		return nil, errUnsupported
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.next == g.limit {
		g.limit += idBlock
		g.save()
	}
	g.next++
	return Obj{"id": fmt.Sprint(g.n.ID, "-", g.next)}, nil
}

func (g *IDs) save() {
	if g.dir == "" {
		return
	}
	tmp := filepath.Join(g.dir, g.n.ID+".tmp")
	f, err := os.Create(tmp)
	must(err)
	w := bufio.NewWriter(f)
	fmt.Fprintln(w, g.limit)
	if bug == "ids-sync-before-flush" {
		must(f.Sync())
		must(w.Flush())
	} else {
		must(w.Flush())
		must(f.Sync())
	}
	must(f.Close())
	must(os.Rename(tmp, filepath.Join(g.dir, g.n.ID+".limit")))
	syncDir(g.dir)
}
