// Package replay runs a testing/synctest bubble so that a seed decides all that Go leaves to chance: the order of
// goroutines, of select's cases, of simultaneous timers and of maps, and the numbers of math/rand and crypto/rand.
//
// That takes a test binary built by test/replay/overlay. In any other, Enabled is false and bubbles are ordinary ones.
//
// Code in the bubble may use real files. These limits apply:
//   - It must not wait in the kernel, as on a pipe or a socket, for another of its goroutines, nor spin until one has run.
//   - What it learns from outside differs between runs: addresses, process IDs, the names of temporary files, the times
//     of files, memory statistics, and the order of a sync.Map with pointers as keys. Its CPU time is always zero.
//   - A map whose keys contain pointers or interfaces takes linear time, and ends the program beyond 7,168 entries.
package replay

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
)

// Order is a policy for choosing the next goroutine.
type Order string

const (
	// Usual is the order of Go's scheduler on one core: the goroutine that was woken last, then the longest waiting.
	Usual Order = "usual"
	// Shuffled lets any runnable goroutine run when the current one blocks.
	Shuffled Order = "shuffled"
	// Preemptive is like Shuffled, but also interrupts goroutines before they take a mutex, as other cores could.
	Preemptive Order = "preemptive"
)

// OrderOf returns the order that a seed picks.
func OrderOf(seed uint64) Order {
	orders := []Order{Usual, Shuffled, Preemptive}
	return orders[rand.New(rand.NewPCG(seed, 0)).IntN(len(orders))]
}

// A Schedule decides how a bubble runs.
type Schedule struct {
	Seed  uint64
	Order Order
	// Preemptible reports whether the order Preemptive may interrupt a function, given its name with its import path.
	// It should leave out loggers and caches, whose use of locks differs between runs that are meant to be equal.
	Preemptible func(function string) bool
}

// Test is like synctest.Test. GOMAXPROCS must be 1, and t must not be parallel.
func Test(t *testing.T, s Schedule, f func(*testing.T)) {
	defer start(t, s)()
	synctest.Test(t, f)
}
