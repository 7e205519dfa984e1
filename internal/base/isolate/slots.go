package isolate

import (
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"unsafe"
)

// Input identifies the member's input that a call of room code handles. N is 0 for the join.
type Input struct {
	Member   uint64
	Instance [16]byte
	N        uint64
}

// SlotTable is memory shared between a child and its parent. Each room has a slot that records what its code is doing.
// The child writes the table; the parent reads it to assign blame for a crash.
type SlotTable struct {
	mem   []byte
	slots []slot // in mem

	mu   sync.Mutex
	free []*Slot // guarded by mu
}

// slot is one room's entry. Both processes run the same executable, so they agree on the layout.
type slot struct {
	call      atomic.Uint64 // number of the call in flight, or 0
	goroutine atomic.Uint64 // that runs the room's code
	blamed    atomic.Uint64 // 1 if the call in flight handles input
	given     atomic.Uint64 // 1 if input is set; it is the last input handled
	input     Input
	used      atomic.Uint64 // length of the room's name
	room      [104]byte
}

const slotBytes = int64(unsafe.Sizeof(slot{}))

// createTable creates a table in an unlinked file in dir, or in the temporary directory if that fails.
func createTable(dir string, slots int) (*os.File, *SlotTable, error) {
	f, err := createZeroed(dir, slots)
	if err != nil && dir != "" {
		f, err = createZeroed("", slots)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("create slot table: %w", err)
	}
	b, err := openTable(f)
	if err != nil {
		f.Close()
		return nil, nil, err
	}
	return f, b, nil
}

// createZeroed creates a table's file and writes every byte. In a sparse file, touching a page when memory is exhausted
// would kill the process.
func createZeroed(dir string, slots int) (*os.File, error) {
	f, err := createUnlinked(dir, "limpet-box-*")
	if err != nil {
		return nil, err
	}
	if _, err := f.Write(make([]byte, int64(slots)*slotBytes)); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// createUnlinked creates a file that is deleted when its last descriptor is closed. An empty dir means the temporary
// directory.
func createUnlinked(dir, pattern string) (*os.File, error) {
	f, err := os.CreateTemp(dir, pattern)
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// openTable maps a table's file, and empties it.
func openTable(f *os.File) (*SlotTable, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, fmt.Errorf("open slot table: %w", err)
	}
	n := info.Size() / slotBytes
	if n == 0 {
		return nil, fmt.Errorf("open slot table: file of %d bytes", info.Size())
	}
	mem, err := mapFile(f, int(info.Size()))
	if err != nil {
		return nil, fmt.Errorf("map slot table: %w", err)
	}
	b := &SlotTable{mem: mem, slots: unsafe.Slice((*slot)(unsafe.Pointer(&mem[0])), n)}
	for i := range b.slots {
		if s := &b.slots[i]; s.used.Load() != 0 {
			*s = slot{}
		}
		b.free = append(b.free, &Slot{b.slots[i : i+1 : i+1], b})
	}
	return b, nil
}

func (b *SlotTable) close() error { return unmap(b.mem) }

// Slot is a room's entry in a table. Only the goroutine that runs the room may call its methods. The methods of a nil
// Slot do nothing.
type Slot struct {
	at    []slot // one
	table *SlotTable
}

// Take allocates a slot for a room. It returns nil if the table is full or nil.
func (b *SlotTable) Take(room string) *Slot {
	if b == nil || len(room) > len(slot{}.room) {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.free) == 0 {
		return nil
	}
	s := b.free[len(b.free)-1]
	b.free = b.free[:len(b.free)-1]
	copy(s.at[0].room[:], room)
	s.at[0].used.Store(uint64(len(room)))
	return s
}

// Release frees the slot.
func (s *Slot) Release() {
	if s == nil {
		return
	}
	s.at[0] = slot{}
	s.table.mu.Lock()
	defer s.table.mu.Unlock()
	s.table.free = append(s.table.free, s)
}

// RunsHere records that the calling goroutine now runs the room's code.
func (s *Slot) RunsHere() {
	if s != nil {
		s.at[0].goroutine.Store(goroutine())
	}
}

// Begin marks the start of the n-th call of the room's code. If blamed is true, the call handles the input in.
func (s *Slot) Begin(n uint64, in Input, blamed bool) {
	if s == nil {
		return
	}
	at := &s.at[0]
	at.blamed.Store(0)
	if blamed {
		at.given.Store(0)
		at.input = in
		at.given.Store(1)
		at.blamed.Store(1)
	}
	at.call.Store(n)
}

// End marks the end of the call.
func (s *Slot) End() {
	if s != nil {
		s.at[0].call.Store(0)
	}
}

// slotState is a snapshot of a slot.
type slotState struct {
	at        int // index
	room      string
	call      uint64
	goroutine uint64
	input     *Input // the last input handled
	blamed    bool   // the call in flight handles input
}

// inUse returns snapshots of the allocated slots.
func (b *SlotTable) inUse() (all []slotState) {
	for i := range b.slots {
		s := &b.slots[i]
		n := s.used.Load()
		if n == 0 || n > uint64(len(s.room)) {
			continue
		}
		p := slotState{at: i, room: string(s.room[:n]), call: s.call.Load(), goroutine: s.goroutine.Load(),
			blamed: s.blamed.Load() == 1}
		if s.given.Load() == 1 {
			in := s.input
			p.input = &in
		}
		all = append(all, p)
	}
	return all
}

// calls returns the numbers of the calls in flight, by slot.
func (b *SlotTable) calls() map[int]uint64 {
	under := map[int]uint64{}
	for i := range b.slots {
		if n := b.slots[i].call.Load(); n != 0 {
			under[i] = n
		}
	}
	return under
}
