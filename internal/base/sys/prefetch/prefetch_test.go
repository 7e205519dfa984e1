package prefetch

import (
	"testing"
	"unsafe"
)

func TestAnyPointerIsAllowed(t *testing.T) {
	large := make([]uint64, 1<<20)
	allocs := testing.AllocsPerRun(10, func() {
		var local [100]byte
		Value(&local)
		Value[int](nil)
		Slice(large)
		Slice(large[:0])
		Slice(make([]struct{}, 3))
		Bytes(nil, 1<<30)
		Bytes(unsafe.Pointer(&large[len(large)-1]), 1<<30)
	})
	if allocs > 0 {
		t.Errorf("%v allocations", allocs)
	}
}
