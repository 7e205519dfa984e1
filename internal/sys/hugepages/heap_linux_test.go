package hugepages

import (
	"bytes"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

func hugeKiB(t *testing.T) (n int) {
	t.Helper()
	text, err := os.ReadFile("/proc/self/smaps_rollup")
	if err == nil {
		_, text, _ = bytes.Cut(text, []byte("AnonHugePages:"))
		_, err = fmt.Sscan(string(text), &n)
	}
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// aligned returns a part of the heap that a huge page can hold, and its address.
func aligned() ([]byte, uintptr) {
	b := make([]byte, 2*size)
	b = b[-uintptr(unsafe.Pointer(&b[0]))%size:][:size]
	return b, uintptr(unsafe.Pointer(&b[0]))
}

func TestCollapseTakesOnlyMemoryThatIsInUse(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	unused, unusedAt := aligned()
	used, usedAt := aligned()
	copy(used, bytes.Repeat([]byte{1}, size))
	unused[0] = 1
	if start, end := heapMapping(); usedAt < start || usedAt+size > end {
		t.Fatalf("the heap is from %x to %x, and has an object at %x", start, end, usedAt)
	}
	if os.Getpagesize() == pageSize && resident(usedAt) != size/pageSize {
		t.Fatalf("%d pages are resident", resident(usedAt))
	}
	before := resident(unusedAt)
	var h Heap
	h.Collapse(t.Context(), time.Hour)
	if got := resident(unusedAt); available() && got != before {
		t.Errorf("%d pages of unused memory are resident, and %d were", got, before)
	}
	// Without an error, the kernel has had huge pages to give.
	if after := hugeKiB(t); available() && h.next > usedAt+size && unix.Madvise(used, unix.MADV_COLLAPSE) == nil && hugeKiB(t) > after {
		t.Error("memory that is in use has no huge page")
	}
	runtime.KeepAlive(unused)
}
