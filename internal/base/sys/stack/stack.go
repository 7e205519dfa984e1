// Package stack sizes goroutine stacks.
package stack

// Grow grows a new goroutine's stack to 16 KiB in one step. Otherwise the runtime doubles it several times and adjusts
// every frame each time, which is a large part of a short-lived goroutine's cost. The garbage collector shrinks the stack
// as usual.
func Grow() { grow(false) }

// grow has a large frame. It does not write to the frame unless touch is set, which would cost page faults.
//
//go:noinline
func grow(touch bool) {
	if touch {
		var frame [10 << 10]byte
		use(frame[:])
	}
}

//go:noinline
func use([]byte) {}
