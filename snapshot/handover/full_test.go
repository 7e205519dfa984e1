//go:build e2e && linux

package handover

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"github.com/limpet-games/limpet/test/harness/tmpfs"
	"github.com/limpet-games/limpet/wire"
)

// TestFullMemoryKeepsWhatFits: rooms that have no place cost nobody else his, and
// are named, whatever others put into shared memory meanwhile.
func TestFullMemoryKeepsWhatFits(t *testing.T) {
	dir := tmpfs.New(t, 20*page)
	w, err := Create(filepath.Join(dir, "rooms"))
	if err != nil {
		t.Fatal(err)
	}
	const rooms = 12
	var ids []wire.RoomID
	for i := range rooms {
		ids = append(ids, roomN(i).Claim.Room)
	}
	w.Name(ids)
	if free := w.Free(); free != 18*page { // less the header and the index
		t.Errorf("%d bytes are free, want %d", free, 18*page)
	}
	body := bytes.Repeat([]byte("x"), 2*page-1)
	var mu sync.Mutex
	var adding sync.WaitGroup
	fit := map[wire.RoomID]bool{}
	for i := range rooms {
		adding.Go(func() {
			err := w.Add(roomN(i), body, []byte("b"))
			if err != nil && !errors.Is(err, syscall.ENOSPC) {
				t.Error(err)
			}
			mu.Lock()
			defer mu.Unlock()
			fit[ids[i]] = err == nil
		})
	}
	adding.Wait()
	if err := os.WriteFile(filepath.Join(dir, "other"), body, 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("the file system is not full: %v", err)
	}
	for i := range rooms {
		if !fit[ids[i]] {
			left := roomN(i)
			left.InStore = true
			if err := w.Add(left, nil, nil); err != nil {
				t.Error(err)
			}
		}
	}
	if err := w.Commit(head); err != nil {
		t.Fatal(err)
	}
	r, err := Take(filepath.Join(dir, "rooms"))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	whole := 0
	for i := range r.Rooms {
		room := &r.Rooms[i]
		got, _, err := read(r, room)
		switch {
		case room.InStore == fit[room.Claim.Room]:
			t.Errorf("room %s: in the store: %v", room.Claim.Room, room.InStore)
		case !room.InStore && (err != nil || !bytes.Equal(got, body)):
			t.Errorf("room %s: %v", room.Claim.Room, err)
		case !room.InStore:
			whole++
		}
	}
	if len(r.Rooms) != rooms || whole != 9 {
		t.Errorf("%d rooms, %d of them whole, want %d and 9", len(r.Rooms), whole, rooms)
	}
}

// TestNoMemoryForTheIndex: each room that fits brings the memory for its entry.
func TestNoMemoryForTheIndex(t *testing.T) {
	dir := tmpfs.New(t, 3*page)
	w, err := Create(filepath.Join(dir, "rooms"))
	if err != nil {
		t.Fatal(err)
	}
	w.Name(make([]wire.RoomID, 1000))
	for i, want := range []bool{true, false} {
		if err := w.Add(roomN(i), []byte("body"), nil); (err == nil) != want {
			t.Errorf("room %d: %v", i, err)
		}
	}
	if err := w.Commit(head); err != nil {
		t.Fatal(err)
	}
	if r, err := Take(filepath.Join(dir, "rooms")); err != nil || len(r.Rooms) != 1 {
		t.Errorf("%v, %v", r, err)
	}
}

// TestNoMemoryAtAll leaves nothing behind.
func TestNoMemoryAtAll(t *testing.T) {
	dir := tmpfs.New(t, page)
	if err := os.WriteFile(filepath.Join(dir, "other"), make([]byte, page), 0o600); err != nil {
		t.Fatal(err)
	}
	w, err := Create(filepath.Join(dir, "rooms"))
	if err != nil {
		t.Fatal(err)
	}
	if err := w.Add(roomN(1), []byte("body"), nil); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("add: %v", err)
	}
	if err := w.Commit(head); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("commit: %v", err)
	}
	w.Abort()
	if _, err := Peek(filepath.Join(dir, "rooms")); !errors.Is(err, ErrNone) {
		t.Errorf("after it: %v", err)
	}
}
