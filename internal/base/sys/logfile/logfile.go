// Package logfile keeps write-ahead logs. One process appends batches to a log, each of which is on the disk when the call
// returns. Any process can read the log meanwhile, or seal it to take over from its writer.
//
// A log is the files PREFIX-ID-N, where N is the number of the file's first batch, and the empty file PREFIX-ID-0, which exists
// until the log is sealed. Batches are numbered from 1. Each begins at a multiple of 512 bytes, so that no sector is written
// again once it has a batch, and has this header, in little-endian order:
//
//	u64 number | i64 time in Unix nanoseconds | u64 checksum of the data | u32 length of the data | u32 checksum of the header
//
// The checksums are xxHash, that of the header with the log's ID as its seed. The rest of a file is zeros.
package logfile

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unsafe"

	"github.com/cespare/xxhash/v2"
)

const (
	sectorSize = 512
	headerSize = 32
	// pageSize is the largest alignment that direct I/O may demand here.
	pageSize = 4096
)

// A Name identifies a file of a log.
type Name struct {
	Prefix string // a path
	Log    int64
	First  uint64 // the number of its first batch, or 0 for the file that shows that the log is not sealed
}

// Path returns the path of the file.
func (n Name) Path() string { return fmt.Sprintf("%s-%d-%d", n.Prefix, n.Log, n.First) }

// List returns the files of all logs with a prefix, ordered by log and by first batch.
func List(prefix string) ([]Name, error) {
	entries, err := os.ReadDir(filepath.Dir(prefix))
	if err != nil {
		return nil, err
	}
	var names []Name
	for _, e := range entries {
		n := Name{Prefix: prefix}
		rest, hasPrefix := strings.CutPrefix(e.Name(), filepath.Base(prefix))
		if !hasPrefix {
			continue
		}
		if _, err := fmt.Sscanf(rest, "-%d-%d", &n.Log, &n.First); err == nil && filepath.Base(n.Path()) == e.Name() {
			names = append(names, n)
		}
	}
	slices.SortFunc(names, func(a, b Name) int { return cmp.Or(cmp.Compare(a.Log, b.Log), cmp.Compare(a.First, b.First)) })
	return names, nil
}

// Remove removes a file, unless it is gone. The files of a log must be removed in the order of [List].
func Remove(n Name) error {
	if err := diskOf(n.Prefix).Remove(n.Path()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Seal ends a log. Whoever reads it afterwards gets every batch for which Append has returned nil, or ever will.
func Seal(prefix string, log int64) error { return Remove(Name{Prefix: prefix, Log: log}) }

// A Batch is the data of one call of [Writer.Append].
type Batch struct {
	Number uint64
	Time   time.Time // when its write began
	Data   []byte
}

// put writes the batch to the beginning of p.
func (b Batch) put(p []byte, log int64) {
	le := binary.LittleEndian
	le.PutUint64(p, b.Number)
	le.PutUint64(p[8:], uint64(b.Time.UnixNano()))
	le.PutUint64(p[16:], xxhash.Sum64(b.Data))
	le.PutUint32(p[24:], uint32(len(b.Data)))
	le.PutUint32(p[28:], headerSum(p, log))
	copy(p[headerSize:], b.Data)
}

// parseBatch returns the batch with which p begins, if that is intact.
func parseBatch(p []byte, log int64) (_ Batch, intact bool) {
	le := binary.LittleEndian
	if len(p) < headerSize || le.Uint64(p) == 0 || le.Uint32(p[28:]) != headerSum(p, log) {
		return Batch{}, false
	}
	end := headerSize + uint64(le.Uint32(p[24:]))
	if end > uint64(len(p)) || le.Uint64(p[16:]) != xxhash.Sum64(p[headerSize:end]) {
		return Batch{}, false
	}
	return Batch{le.Uint64(p), time.Unix(0, int64(le.Uint64(p[8:]))), p[headerSize:end:end]}, true
}

func headerSum(header []byte, log int64) uint32 {
	var d xxhash.Digest
	d.ResetWithSeed(uint64(log))
	_, _ = d.Write(header[:28]) // it never fails
	return uint32(d.Sum64())
}

func roundUp(n, unit int64) int64 { return (n + unit - 1) / unit * unit }

// aligned returns n zero bytes that begin at a page, as direct I/O demands.
func aligned(n int64) []byte {
	p := make([]byte, n+pageSize)
	return p[-uintptr(unsafe.Pointer(&p[0]))%pageSize:][:n:n]
}
