// Answers each line with an id from a counter. With the argument "racy", two ids can be equal.
package main

import (
	"bufio"
	"fmt"
	"os"
	"runtime"
	"sync"
)

var mutex sync.Mutex
var last int

func next(racy bool) int {
	mutex.Lock()
	id := last + 1
	if racy {
		mutex.Unlock()
		mutex.Lock() // between the locks
	}
	last = id // inside the lock
	mutex.Unlock()
	return id
}

func main() {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		if lines.Text() == "never" {
			os.Exit(3) // never reached
		}
		go func() {
			fmt.Println(next(os.Args[1] == "racy"))
			if os.Args[1] == "collect" {
				runtime.GC()
			}
		}()
	}
}
