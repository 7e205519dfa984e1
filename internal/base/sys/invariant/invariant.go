// Package invariant lets the simulation see inside the product: which invariants were violated, and which cases were
// reached. Without an [Observer], nothing is checked or recorded.
package invariant

import (
	"fmt"
	"slices"
	"sync/atomic"
)

// An Observer receives reports on the goroutine that makes them. Its functions must not block.
type Observer struct {
	Violated func(subject, text string)
	Reached  func(name string)
}

var (
	observer atomic.Pointer[Observer]
	cases    []string // constant after initialization
)

// Observe sends all reports to o until stop is called.
func Observe(o Observer) (stop func()) {
	observer.Store(&o)
	return func() { observer.Store(nil) }
}

// Observed reports whether there is an observer. Callers skip their checks without one.
func Observed() bool { return observer.Load() != nil }

// Violated reports that an invariant does not hold for a subject, such as a room.
func Violated(subject, format string, args ...any) {
	if o := observer.Load(); o != nil {
		o.Violated(subject, fmt.Sprintf(format, args...))
	}
}

// Declare adds a case that a thorough test reaches. It must be called during initialization.
func Declare(name string) { cases = append(cases, name) }

// Cases returns the declared cases.
func Cases() []string { return slices.Clone(cases) }

// Reached reports that a case has occurred.
func Reached(name string) {
	if o := observer.Load(); o != nil {
		o.Reached(name)
	}
}
