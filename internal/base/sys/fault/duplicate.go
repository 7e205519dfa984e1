package fault

import "sync/atomic"

var duplicator atomic.Pointer[func(resend func())]

// Duplicator returns the function given to Duplicate, or nil. Code that sends over an unreliable channel calls it with
// a function that sends the same data again.
func Duplicator() func(resend func()) {
	if f := duplicator.Load(); f != nil {
		return *f
	}
	return nil
}

// Duplicate lets f repeat transmissions at any later time, until remove is called. f must not block.
func Duplicate(f func(resend func())) (remove func()) {
	duplicator.Store(&f)
	return func() { duplicator.Store(nil) }
}
