package hugepages

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"reflect"
	"sync"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
)

const (
	size     = 2 << 20 // of a huge page
	pageSize = 4 << 10
	// minResident is the number of small pages that must be in memory already. The rest is added to the process, and must
	// fit into what the runtime's memory limit leaves free.
	minResident = size / pageSize * 15 / 16
	// pauseFactor is the ratio of pauses to work. Copying a huge page takes a millisecond or more.
	pauseFactor = 25
)

var available = sync.OnceValue(func() bool {
	mode, err := os.ReadFile("/sys/kernel/mm/transparent_hugepage/enabled")
	return err == nil && bytes.Contains(mode, []byte("[madvise]")) && os.Getpagesize() == pageSize
})

// Collapser moves this process to huge pages. The zero value is ready to use.
type Collapser struct {
	program, heap region
}

// region is a range of addresses that remains to be collapsed.
type region struct{ next, end uintptr }

// Collapse returns within about the given time, most of which it pauses, and the next call continues. It affects only speed, so
// it reports no errors.
//
// It uses MADV_COLLAPSE, because after MADV_HUGEPAGE the kernel would bring back the memory that the runtime releases.
func (c *Collapser) Collapse(ctx context.Context, within time.Duration) {
	if !available() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	program, heap := regions()
	if c.program.end == 0 { // it does not change
		c.program = program
	}
	if c.heap.isEmpty() {
		c.heap = heap
	}
	c.program.collapse(ctx)
	c.heap.collapse(ctx)
}

func newRegion(start, end uintptr) region { return region{(start + size - 1) &^ (size - 1), end} }

func (r *region) isEmpty() bool { return r.next+size > r.end }

func (r *region) collapse(ctx context.Context) {
	for began := time.Now(); !r.isEmpty() && ctx.Err() == nil; r.next += size {
		if resident(r.next) >= minResident {
			if _, _, err := unix.Syscall(unix.SYS_MADVISE, r.next, size, unix.MADV_COLLAPSE); err != 0 {
				r.next += size
				return // no huge page is free, or the kernel has none for such memory
			}
		}
		if worked := time.Since(began); worked >= time.Millisecond {
			retry.Sleep(ctx, pauseFactor*worked)
			began = time.Now()
		}
	}
}

// regions returns the executable's code, and the heap, which the runtime keeps contiguous if it can. They are empty if they are unknown.
func regions() (program, heap region) {
	maps, _ := os.ReadFile("/proc/self/maps")
	inProgram, inHeap := reflect.ValueOf(regions).Pointer(), uintptr(unsafe.Pointer(unsafe.SliceData(maps)))
	for line := range bytes.Lines(maps) {
		var start, end uintptr
		switch _, err := fmt.Sscanf(string(line), "%x-%x", &start, &end); {
		case err != nil:
		case start <= inProgram && inProgram < end:
			program = newRegion(start, end)
		case start <= inHeap && inHeap < end:
			heap = newRegion(start, end)
		}
	}
	return program, heap
}

// resident returns how many small pages of the huge page at the address are in memory.
func resident(at uintptr) (n int) {
	var pages [size / pageSize]byte
	if _, _, err := unix.Syscall(unix.SYS_MINCORE, at, size, uintptr(unsafe.Pointer(&pages))); err != 0 {
		return 0
	}
	for _, p := range pages {
		n += int(p & 1)
	}
	return n
}
