// Package prefetch asks the processor to load memory into its cache. A server with many rooms or sockets finds the data of
// each evicted by the others, and waits for one cache miss after another. Prefetches overlap instead.
//
// They are only hints: they never block, fault or race, so any pointer is allowed.
package prefetch

import "unsafe"

// maxBytes limits one call. The processor detects longer sequential reads by itself.
const maxBytes = 2 << 10

// Value prefetches *p, unless p is nil.
func Value[T any](p *T) {
	if p != nil {
		Bytes(unsafe.Pointer(p), unsafe.Sizeof(*p))
	}
}

// Slice prefetches the elements of s.
func Slice[T any](s []T) {
	if len(s) > 0 {
		Bytes(unsafe.Pointer(&s[0]), uintptr(len(s))*unsafe.Sizeof(s[0]))
	}
}

// Bytes prefetches n bytes from p.
func Bytes(p unsafe.Pointer, n uintptr) { lines(uintptr(p), uintptr(p)+min(n, maxBytes)) }
