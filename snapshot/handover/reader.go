package handover

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/wire"
)

// Reader reads one file. Read and Free may be called concurrently.
type Reader struct {
	Header
	Rooms []Room // each once

	file   *os.File
	blocks sync.Pool // of *[]byte: buffers for Read
}

// Take opens the file at path and clears its marker before it reads the content. No later Take finds the file, whether
// or not the content is valid. The memory is freed when the Reader is closed or its process exits.
//
// Take returns ErrNone if there is no file. Other errors describe why the file cannot be used.
func Take(path string) (*Reader, error) {
	f, err := open(path)
	if err != nil {
		return nil, err
	}
	marked, err := claim(f, path)
	if err == nil && !marked {
		err = ErrUnmarked
	}
	r := &Reader{file: f}
	if err == nil {
		err = r.load()
	}
	if err != nil {
		f.Close()
		return nil, fmt.Errorf("take rooms from %s: %w", path, err)
	}
	return r, nil
}

// Peek returns the header of the file at path, without changing the file. It returns the same errors as Take, but Take
// may fail even if Peek succeeds.
func Peek(path string) (Header, error) {
	f, err := open(path)
	if err != nil {
		return Header{}, err
	}
	defer f.Close()
	head, _, err := readHeader(f)
	if err != nil {
		return Header{}, fmt.Errorf("read handover file %s: %w", path, err)
	}
	return head, nil
}

// List returns the rooms in the file at path, without changing the file.
func List(path string) ([]Room, error) {
	f, err := open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	r := &Reader{file: f}
	if err := r.load(); err != nil {
		return nil, fmt.Errorf("read handover file %s: %w", path, err)
	}
	return r.Rooms, nil
}

func readHeader(f *os.File) (Header, index, error) {
	boot, err := bootID()
	if err != nil {
		return Header{}, index{}, err
	}
	head := make([]byte, markAt)
	if _, err := f.ReadAt(head, 0); err != nil {
		return Header{}, index{}, fmt.Errorf("%w: header: %w", ErrDamaged, err)
	}
	return decodeHeader(head, boot)
}

// open opens the file only if no other user can have written to it.
func open(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDWR|noFollow, 0)
	if errors.Is(err, os.ErrNotExist) {
		return nil, ErrNone
	}
	if err != nil {
		return nil, fmt.Errorf("open rooms in shared memory: %w", err)
	}
	info, err := f.Stat()
	if err == nil && (!info.Mode().IsRegular() || info.Mode().Perm()&0o077 != 0 || !own(info)) {
		err = errors.New("not a regular file private to this user")
	}
	if err != nil {
		f.Close()
		return nil, fmt.Errorf("open rooms in shared memory: %s: %w", path, err)
	}
	return f, nil
}

// claim clears the marker and unlinks the file.
func claim(f *os.File, path string) (marked bool, err error) {
	var mark [8]byte
	if _, err := f.ReadAt(mark[:], markAt); err != nil && !errors.Is(err, io.EOF) {
		return false, fmt.Errorf("read marker: %w", err)
	}
	if _, err := f.WriteAt(make([]byte, len(mark)), markAt); err != nil {
		return false, fmt.Errorf("clear marker: %w", err)
	}
	if err := os.Remove(path); err != nil {
		return false, fmt.Errorf("clear marker: %w", err)
	}
	return mark == valid, nil
}

func (r *Reader) load() error {
	head, x, err := readHeader(r.file)
	if err != nil {
		return err
	}
	r.Header = head
	b := make([]byte, x.size)
	if _, err := r.file.ReadAt(b, x.at); err != nil {
		return fmt.Errorf("%w: index: %w", ErrDamaged, err)
	}
	if sum := xxhash.Sum64(b); sum != x.sum {
		return fmt.Errorf("%w: index checksum is %016x, want %016x", ErrDamaged, sum, x.sum)
	}
	entries, err := decodeIndex(b, x.at)
	r.Rooms = distinct(entries)
	return err
}

// distinct keeps one entry per room, preferably one with its state. A host lists a room as InStore when it stops waiting
// for it, but the room may still add itself before the file is committed.
func distinct(entries []Room) []Room {
	rooms, at := entries[:0], make(map[wire.RoomID]int, len(entries))
	for _, e := range entries {
		switch i, seen := at[e.Claim.Room]; {
		case !seen:
			at[e.Claim.Room] = len(rooms)
			rooms = append(rooms, e)
		case !e.InStore:
			rooms[i] = e
		}
	}
	return rooms
}

// Read calls use with a room's body and migration state. The buffer is reused, so they are valid only until use returns.
func (r *Reader) Read(room *Room, use func(body, transferState []byte) error) error {
	if room.InStore {
		return fmt.Errorf("room %s: %w: state is in the store", room.Claim.Room, ErrNone)
	}
	block, _ := r.blocks.Get().(*[]byte)
	if block == nil {
		block = new([]byte)
	}
	defer r.blocks.Put(block)
	b := slices.Grow((*block)[:0], room.Size())[:room.Size()]
	*block = b
	if _, err := r.file.ReadAt(b, room.at); err != nil {
		return fmt.Errorf("%w: room %s: %w", ErrDamaged, room.Claim.Room, err)
	}
	if sum := room.checksum(b); sum != room.sum {
		return fmt.Errorf("%w: room %s: checksum is %016x, want %016x", ErrDamaged, room.Claim.Room, sum, room.sum)
	}
	return use(b[:room.body:room.body], b[room.body:])
}

// Free releases the memory of a room's block.
func (r *Reader) Free(room *Room) {
	if size := (int64(room.Size()) + page - 1) / page * page; size > 0 && !room.InStore {
		punch(r.file, room.at, size)
	}
}

// Close releases the remaining memory.
func (r *Reader) Close() error { return r.file.Close() }

// bootID returns the kernel's ID of the current boot.
func bootID() (string, error) {
	b, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return "", fmt.Errorf("read boot ID: %w", err)
	}
	return strings.TrimSpace(string(b)), nil
}
