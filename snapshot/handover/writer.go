package handover

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/wire"
)

// Writer writes one file. Add may be called concurrently.
//
// A room is added only if memory can be reserved for its whole block and for its entry in the index, which follows the
// last block. Other users of shared memory cannot take that reservation away.
type Writer struct {
	path string
	file *os.File
	boot string

	mu    sync.Mutex
	next  int64 // offset of the next block; guarded by mu, like the fields below
	end   int64 // memory is allocated up to this offset
	index int64 // size of the index for the rooms added so far
	named int64 // bytes that Name reserved for the index
	rooms []Room
	done  bool // no more rooms can be added
}

// Create creates a file at path, replacing any existing one. Only this process's user can read the file, and it is not
// valid until Commit.
func Create(path string) (*Writer, error) {
	boot, err := bootID()
	if err != nil {
		return nil, fmt.Errorf("create %s: %w", path, err)
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("remove previous handover file: %w", err)
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("create handover file: %w", err)
	}
	return &Writer{path: path, file: f, boot: boot, next: page, index: countBytes}, nil
}

// Name reserves memory for the index entries of these rooms, so that the index can list even rooms whose state does not
// fit. If that fails, each room reserves the memory for its own entry.
func (w *Writer) Name(ids []wire.RoomID) {
	size := int64(countBytes)
	for _, id := range ids {
		size += entryBytes(id)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.extend(w.next+size) == nil {
		w.named = size
	}
}

// Free estimates how many more bytes of rooms fit. Other processes may use the memory first.
func (w *Writer) Free() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return max(0, Free(filepath.Dir(w.path))+w.end-w.next-pages(max(w.index, w.named)))
}

// Add writes a room with its body and migration state, and retains neither. If it fails, for example because memory is
// full, the room is not in the file.
func (w *Writer) Add(r Room, body, transferState []byte) error {
	r.body, r.transferState = len(body), len(transferState)
	if r.Size() > maxBlock {
		return fmt.Errorf("room %s has %d bytes: the handover limit is %d", r.Claim.Room, r.Size(), maxBlock)
	}
	at, err := w.reserve(r.Size(), entryBytes(r.Claim.Room))
	if err != nil {
		return fmt.Errorf("add room %s: %w", r.Claim.Room, err)
	}
	if !r.InStore {
		r.at = at
		if _, err := w.file.WriteAt(body, at); err != nil {
			return fmt.Errorf("write room %s: %w", r.Claim.Room, err)
		}
		if _, err := w.file.WriteAt(transferState, at+int64(len(body))); err != nil {
			return fmt.Errorf("write room %s: %w", r.Claim.Room, err)
		}
	}
	r.sum = r.checksum(body, transferState)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.done {
		return fmt.Errorf("add room %s: file is already committed", r.Claim.Room)
	}
	w.rooms = append(w.rooms, r)
	return nil
}

// reserve allocates whole pages, so that each block can be freed separately, and reserves memory for the index after
// them.
func (w *Writer) reserve(size int, entry int64) (at int64, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	at = w.next
	next := at + pages(int64(size))
	if err := w.extend(next + max(w.index+entry, w.named)); err != nil {
		return 0, err
	}
	w.next, w.index = next, w.index+entry
	return at, nil
}

// extend allocates memory up to an offset. mu must be held.
func (w *Writer) extend(to int64) error {
	to = pages(to)
	if to <= w.end {
		return nil
	}
	if err := allocate(w.file, w.end, to-w.end); err != nil {
		return fmt.Errorf("allocate %d bytes of shared memory: %w", to-w.end, err)
	}
	w.end = to
	return nil
}

// writeZeros allocates memory for a file on systems without fallocate.
func writeZeros(f *os.File, at, size int64) error {
	zeros := make([]byte, min(size, 1<<20))
	for end := at + size; at < end; at += int64(len(zeros)) {
		if _, err := f.WriteAt(zeros[:min(end-at, int64(len(zeros)))], at); err != nil {
			return err
		}
	}
	return nil
}

// BlockBytes returns the memory that a room of size bytes occupies.
func BlockBytes(size int) int64 { return pages(int64(size)) }

// pages rounds up to whole pages.
func pages(size int64) int64 { return (size + page - 1) / page * page }

// Commit writes the index, the header and finally the valid marker. A room that is being added concurrently is not
// included.
func (w *Writer) Commit(h Header) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.done = true
	b := binary.BigEndian.AppendUint32(nil, uint32(len(w.rooms)))
	for i := range w.rooms {
		b = binary.BigEndian.AppendUint64(appendEntry(b, &w.rooms[i]), w.rooms[i].sum)
	}
	head, err := h.encode(w.boot, w.next, int64(len(b)), xxhash.Sum64(b))
	if err == nil && len(b) > maxIndex {
		err = fmt.Errorf("index of %d bytes, at most %d", len(b), maxIndex)
	}
	if err == nil {
		err = w.extend(w.next + int64(len(b))) // needed only if no room was added
	}
	if err == nil {
		err = w.file.Truncate(w.next + int64(len(b)))
	}
	if err == nil {
		_, err = w.file.WriteAt(b, w.next)
	}
	if err == nil {
		_, err = w.file.WriteAt(head, 0)
	}
	if err == nil {
		err = w.file.Sync() // free in memory; on a disk, the marker must be written after the rest
	}
	if err == nil {
		_, err = w.file.WriteAt(valid[:], markAt)
	}
	if err != nil {
		return fmt.Errorf("commit handover file: %w", err)
	}
	return w.file.Close()
}

// Abort removes the file. After Commit it has no effect.
func (w *Writer) Abort() {
	if w.file.Close() == nil {
		os.Remove(w.path)
	}
}

// Bytes returns the memory that the rooms added so far occupy.
func (w *Writer) Bytes() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.next
}
