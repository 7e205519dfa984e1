// Package panics describes the panics of a game's code.
package panics

import (
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
)

// Error is a recovered panic.
type Error struct {
	Value any
	Stack []byte
}

// Error returns the panic value, without the stack.
func (p *Error) Error() string { return fmt.Sprintf("handler panicked: %v", p.Value) }

// At returns the location of the panic as FUNCTION FILE:LINE: the innermost
// frame outside the Go runtime.
func (p *Error) At() string {
	lines := strings.Split(string(p.Stack), "\n")
	from := slices.IndexFunc(lines, func(l string) bool { return strings.HasPrefix(l, "panic(") })
	for i := from + 2; from >= 0 && i+1 < len(lines); i += 2 {
		if strings.HasPrefix(lines[i], "runtime.") {
			continue
		}
		function := lines[i][:max(0, strings.LastIndexByte(lines[i], '('))]
		place, _, _ := strings.Cut(strings.TrimSpace(lines[i+1]), " ")
		return function + " " + place
	}
	return ""
}

// New returns the error for v. Call it from the deferred function that recovered v.
func New(v any) *Error { return &Error{Value: v, Stack: debug.Stack()} }
