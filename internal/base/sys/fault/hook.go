//go:build !faults

package fault

import "sync/atomic"

var hook atomic.Pointer[func(name string)]

// Point calls the function given to Hook, if there is one.
func Point(name string) {
	if f := hook.Load(); f != nil {
		(*f)(name)
	}
}

// Hook makes every point call f, on the goroutine that reaches it, until remove is called.
func Hook(f func(name string)) (remove func()) {
	hook.Store(&f)
	return func() { hook.Store(nil) }
}
