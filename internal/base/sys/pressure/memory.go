package pressure

import (
	"bytes"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"strconv"
	"sync"
)

// memory is the process's memory usage, in bytes.
type memory struct {
	// needed cannot be freed: the live heap at the last collection, stacks, the runtime's own memory, and memory
	// outside the Go runtime.
	needed int64
	live   int64 // the heap's part of that
	// unsure is the rest of the heap: garbage or new objects. Only a collection can distinguish them.
	unsure int64
	cycles uint64 // completed GC cycles
}

// readMemory queries the runtime, and the system for memory outside the runtime.
func readMemory() memory {
	s := []metrics.Sample{
		{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/unused:bytes"},
		{Name: "/memory/classes/heap/free:bytes"}, {Name: "/memory/classes/heap/released:bytes"},
		{Name: "/gc/heap/live:bytes"}, {Name: "/gc/cycles/total:gc-cycles"},
	}
	metrics.Read(s)
	var v [7]int64
	for i := range s {
		if s[i].Value.Kind() == metrics.KindUint64 {
			v[i] = int64(s[i].Value.Uint64())
		}
	}
	total, objects, unused, free, released, live := v[0], v[1], v[2], v[3], v[4], v[5]
	// The runtime's total includes memory that it has released but the system has not reclaimed yet: it must not count
	// as memory outside the runtime.
	return memory{
		needed: live + total - objects - unused - free - released + max(0, resident()-total),
		live:   live, unsure: max(0, objects-live), cycles: uint64(v[6]),
	}
}

// Spare returns the bytes that the process can still take before it reaches the runtime's limit or the machine's memory.
func Spare() int64 {
	limit := debug.SetMemoryLimit(-1)
	if machine := MachineMemory(); machine > 0 {
		limit = min(limit, machine)
	}
	return max(limit-readMemory().needed, 0)
}

// resident returns the process's resident memory, excluding mapped files, or 0 if unknown.
func resident() (sum int64) {
	f, err := os.Open("/proc/self/status")
	if err != nil {
		return 0
	}
	defer func() { _ = f.Close() }()
	status := statusBuffers.Get().(*bytes.Buffer)
	defer statusBuffers.Put(status)
	status.Reset()
	if _, err := status.ReadFrom(f); err != nil {
		return 0
	}
	for _, name := range []string{"\nRssAnon:", "\nRssShmem:"} {
		_, rest, _ := bytes.Cut(status.Bytes(), []byte(name))
		value, _, _ := bytes.Cut(rest, []byte("kB"))
		if kib, err := strconv.ParseInt(string(bytes.TrimSpace(value)), 10, 64); err == nil {
			sum += kib << 10
		}
	}
	return sum
}

var statusBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}
