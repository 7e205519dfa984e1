// Package simdisk puts a disk with faults under the SQLite databases and the log files of a directory. It can be full, tear
// writes, sync slowly or not at all, and lose power.
//
// The directory's real files play the part of the kernel's cache, so reads, locks and shared memory work as usual. A [Disk]
// keeps what has been synced, and the writes since. It takes the creation and the deletion of a file to be durable at once.
package simdisk

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	sqlite3 "modernc.org/sqlite/lib"
)

// A Position counts the writes to a disk. It serves as the disk's clock.
type Position int64

// A Fault is a way in which a disk misbehaves. The zero value does nothing.
type Fault struct {
	Full        bool          // writes that extend a file fail
	CopyOnWrite bool          // with Full: all others do too
	TearOneIn   int           // one in so many writes stops at a random sector, and fails
	SyncTime    time.Duration // that each sync takes
	FailSyncsOf string        // a pattern for base names; as on Linux, no later sync makes up for one that has failed
}

func (f *Fault) failsSyncOf(name string) bool {
	matches, _ := filepath.Match(f.FailSyncsOf, name) // a bad pattern matches nothing
	return matches
}

// Stats counts the operations that faults have hit.
type Stats struct{ Refused, Torn, SlowSyncs, FailedSyncs int }

// Disk is the disk under one directory. It is safe for concurrent use.
type Disk struct {
	dir string
	off chan struct{} // closed when the power fails

	mu       sync.Mutex
	rand     *rand.Rand
	files    map[string]*file // by base name
	position Position
	faults   []*Fault
	fuse     int // the power fails during the operation that takes it from 1 to 0
	stats    Stats
}

// Mount puts a disk under dir, whose files count as synced. No database may be open there.
func Mount(dir string, seed uint64) (*Disk, error) {
	dir, err := filepath.Abs(dir)
	if err == nil {
		dir, err = filepath.EvalSymlinks(dir) // as SQLite does
	}
	if err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	d := &Disk{dir: dir, off: make(chan struct{}), rand: rand.New(rand.NewPCG(seed, 0)), files: map[string]*file{}}
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), "-shm") { // SQLite rebuilds it
			continue
		}
		data, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err != nil {
			return nil, err
		}
		d.files[e.Name()] = &file{synced: data, size: int64(len(data))}
	}
	if _, taken := mounted.LoadOrStore(dir, d); taken {
		return nil, fmt.Errorf("%s is already mounted", dir)
	}
	return d, nil
}

// Dir returns the path by which databases on the disk must be opened.
func (d *Disk) Dir() string { return d.dir }

// Unmount removes the disk from under the files that are opened from now on.
func (d *Disk) Unmount() { mounted.Delete(d.dir) }

// Inject adds a fault, which lasts until end is called.
func (d *Disk) Inject(f Fault) (end func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.faults = append(d.faults, &f)
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.faults = slices.DeleteFunc(d.faults, func(other *Fault) bool { return other == &f })
	}
}

// Stats returns what faults have done so far.
func (d *Disk) Stats() Stats {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.stats
}

// Position returns the position of the last write.
func (d *Disk) Position() Position {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.position
}

// Synced returns the position up to which the writes to the file with that base name are durable.
func (d *Disk) Synced(name string) Position {
	d.mu.Lock()
	defer d.mu.Unlock()
	if f := d.files[name]; f != nil && len(f.pending) > 0 {
		return f.pending[0].position - 1
	}
	return d.position
}

// WriteBack makes a file's writes up to a position durable, as a kernel may at any time. It also works after the power has
// failed, to decide that the kernel had done so.
func (d *Disk) WriteBack(name string, upTo Position) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if f := d.files[name]; f != nil {
		f.writeBack(upTo)
	}
}

func (d *Disk) fileLocked(name string) *file {
	if d.files[name] == nil {
		d.files[name] = new(file)
	}
	return d.files[name]
}

// write records a write. It returns how many bytes reach the file, and SQLite's result code.
func (d *Disk) write(name string, offset int64, data []byte) (written int, code int32) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.IsOff() {
		return 0, sqlite3.SQLITE_IOERR_WRITE
	}
	f := d.fileLocked(name)
	written, code = d.admitLocked(f, offset, len(data))
	if written > 0 {
		d.position++
		f.add(change{position: d.position, offset: offset, data: slices.Clone(data[:written])})
	}
	if !d.survivesLocked() {
		code = sqlite3.SQLITE_IOERR_WRITE
	}
	return written, code
}

// admitLocked applies the faults to a write.
func (d *Disk) admitLocked(f *file, offset int64, size int) (written int, code int32) {
	extends := offset+int64(size) > f.size
	for _, fault := range d.faults {
		switch {
		case fault.Full && (extends || fault.CopyOnWrite):
			d.stats.Refused++
			return 0, sqlite3.SQLITE_FULL
		case fault.TearOneIn > 0 && d.rand.IntN(fault.TearOneIn) == 0:
			d.stats.Torn++
			end := (offset + d.rand.Int64N(int64(size))) / sectorSize * sectorSize
			return int(max(0, end-offset)), sqlite3.SQLITE_IOERR_WRITE
		}
	}
	return size, sqlite3.SQLITE_OK
}

// truncate records a change of a file's size, and reports whether it has succeeded.
func (d *Disk) truncate(name string, size int64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.IsOff() {
		return false
	}
	d.position++
	d.fileLocked(name).add(change{position: d.position, offset: size})
	return true
}

// sync makes a file durable, and reports whether it has succeeded.
func (d *Disk) sync(name string) bool {
	upTo, delay := d.beginSync()
	time.Sleep(delay)
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.survivesLocked() {
		return false
	}
	if slices.ContainsFunc(d.faults, func(f *Fault) bool { return f.failsSyncOf(name) }) {
		d.stats.FailedSyncs++
		d.fileLocked(name).pending = nil
		return false
	}
	d.fileLocked(name).writeBack(upTo)
	return true
}

func (d *Disk) beginSync() (upTo Position, delay time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, f := range d.faults {
		delay = max(delay, f.SyncTime)
	}
	if delay > 0 {
		d.stats.SlowSyncs++
	}
	return d.position, delay
}

// remove records the deletion of a file, and reports whether it has succeeded.
func (d *Disk) remove(name string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.IsOff() {
		return false
	}
	delete(d.files, name)
	return true
}
