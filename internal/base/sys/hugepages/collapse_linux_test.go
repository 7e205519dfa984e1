package hugepages

import (
	"bytes"
	"fmt"
	"os"
	"reflect"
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
	program, heap := regions()
	if usedAt < heap.next || usedAt+size > heap.end {
		t.Fatalf("the heap is %x, and has an object at %x", heap, usedAt)
	}
	if code := reflect.ValueOf(aligned).Pointer(); code+size <= program.next || code >= program.end {
		t.Fatalf("the code is %x, and has a function at %x", program, code)
	}
	if os.Getpagesize() == pageSize && resident(usedAt) != size/pageSize {
		t.Fatalf("%d pages are resident", resident(usedAt))
	}
	before := resident(unusedAt)
	c := Collapser{program: newRegion(unusedAt, unusedAt+size)} // the test's own code is smaller than a huge page
	c.Collapse(t.Context(), time.Hour)
	if available() && !c.program.isEmpty() {
		t.Error("the code has not been tried")
	}
	if got := resident(unusedAt); available() && got != before {
		t.Errorf("%d pages of unused memory are resident, and %d were", got, before)
	}
	// Without an error, the kernel has had huge pages to give.
	if after := hugeKiB(t); available() && c.heap.next > usedAt+size && unix.Madvise(used, unix.MADV_COLLAPSE) == nil && hugeKiB(t) > after {
		t.Error("memory that is in use has no huge page")
	}
	runtime.KeepAlive(unused)
}
