// Answers each line after a write to a map. With the argument "locked", all writes hold a lock.
package main

import (
	"bufio"
	"fmt"
	"os"
	"sync"
)

type pair struct {
	name   string
	number int
}

var mutex sync.Mutex
var byName, byPair, byNumber = map[string]int{}, map[pair]int{}, map[int]int{-1: 0}

func write(id int) {
	if os.Args[1] == "locked" {
		mutex.Lock()
		defer mutex.Unlock()
	}
	byName[fmt.Sprint(id)] = id // assigns to a string
	byPair[pair{"a", id}] = id  // assigns to a struct
	delete(byNumber, id)        // deletes
	fmt.Println(id)
}

func main() {
	for id, lines := 0, bufio.NewScanner(os.Stdin); lines.Scan(); id++ {
		go write(id)
	}
}
