package hugepages

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"sync"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/limpet-games/limpet/internal/sys/retry"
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

// Heap is the heap of this process. The zero value is ready to use.
type Heap struct {
	next uintptr // where the last call has stopped
}

// Collapse returns within about the given time, most of which it pauses, and the next call continues. It affects only speed, so
// it reports no errors.
//
// It uses MADV_COLLAPSE, because after MADV_HUGEPAGE the kernel would bring back the memory that the runtime releases.
func (h *Heap) Collapse(ctx context.Context, within time.Duration) {
	if !available() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	start, end := heapMapping()
	if h.next < start || h.next+size > end {
		h.next = (start + size - 1) &^ (size - 1)
	}
	for began := time.Now(); h.next+size <= end && ctx.Err() == nil; h.next += size {
		if resident(h.next) >= minResident {
			if _, _, err := unix.Syscall(unix.SYS_MADVISE, h.next, size, unix.MADV_COLLAPSE); err != 0 {
				cancel() // no huge page is free, or the kernel is older
			}
		}
		if worked := time.Since(began); worked >= time.Millisecond {
			retry.Sleep(ctx, pauseFactor*worked)
			began = time.Now()
		}
	}
}

// heapMapping returns the addresses of the heap, which the runtime keeps contiguous if it can, or zeros.
func heapMapping() (start, end uintptr) {
	maps, _ := os.ReadFile("/proc/self/maps")
	for line := range bytes.Lines(maps) {
		_, err := fmt.Sscanf(string(line), "%x-%x", &start, &end)
		if at := uintptr(unsafe.Pointer(&maps[0])); err == nil && start <= at && at < end {
			return start, end
		}
	}
	return 0, 0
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
