// Decides where and when a mutation acts. run.py copies this file into each mutant, and sets its three constants.
package main

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"io"
	"os"
	"sync/atomic"
)

// The node on which the mutation acts, or "" for all nodes.
const mutationNode = ""

// The only execution of the mutated code in which the mutation acts, counted from 1, or 0 for all executions.
const mutationExecution = 0

// The mutation acts in one start of a process in this many, whatever the timeout.
const mutationOneStartIn = 1

var (
	mutationIsOnThisNode = (mutationNode == "" || mutationNode == mutationPeekNodeID()) && mutationIsDrawn()
	mutationExecutions   atomic.Int64
)

func mutationIsActive() bool {
	return mutationIsOnThisNode && (mutationExecution == 0 || mutationExecutions.Add(1) == mutationExecution)
}

// mutationIsDrawn asks the system for a random number, so that in simulated time the seed of the run decides.
func mutationIsDrawn() bool {
	if mutationOneStartIn == 1 {
		return true
	}
	var drawn [1]byte
	if _, err := rand.Read(drawn[:]); err != nil {
		panic(err)
	}
	return int(drawn[0])%mutationOneStartIn == 0
}

// mutationPeekNodeID returns the destination of the first message, and replaces os.Stdin with a pipe that has the
// whole input. This works without knowing where the node stores its ID.
func mutationPeekNodeID() string {
	var consumed bytes.Buffer
	var first struct{ Dest string }
	// The node sees invalid input too, and reports it.
	_ = json.NewDecoder(io.TeeReader(os.Stdin, &consumed)).Decode(&first)

	reader, writer, err := os.Pipe()
	if err != nil {
		panic(err)
	}
	// The structs hide the files from io.Copy, which then uses plain reads and writes instead of splice.
	input := io.MultiReader(&consumed, struct{ io.Reader }{os.Stdin})
	go func() {
		defer writer.Close()
		_, _ = io.Copy(struct{ io.Writer }{writer}, input)
	}()

	os.Stdin = reader
	return first.Dest
}
