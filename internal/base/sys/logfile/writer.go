package logfile

import (
	"errors"
	"io/fs"
	"os"
	"time"
)

// ErrSealed means that the log has been sealed, so that its reader may have missed the batch.
var ErrSealed = errors.New("the log is sealed")

// A write that extends a file takes several times as long, because the file system must sync its own journal too. So it adds
// zeros for the next batches: as many as the file has bytes, within these limits. Large batches would gain nothing from that.
const (
	leastZeros = 16 << 10
	mostZeros  = 256 << 10
	largeBatch = 64 << 10
)

// Writer appends to a log. Only Sealed is safe for concurrent use.
type Writer struct {
	name   Name // of the current file
	mode   fs.FileMode
	isOpen func() bool

	file         File
	offset, size int64
	next         uint64
	buffer       []byte // aligned
}

// Create begins a log, without waiting for the disk. If it fails, it may leave files behind.
func Create(prefix string, log int64, mode fs.FileMode) (*Writer, error) {
	marker := Name{Prefix: prefix, Log: log}.Path()
	f, err := os.OpenFile(marker, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err == nil {
		err = f.Close()
	}
	if err != nil {
		return nil, err
	}
	w := &Writer{name: Name{prefix, log, 1}, mode: mode, isOpen: presence(marker), next: 1}
	if w.file, err = diskOf(prefix).Create(w.name.Path(), mode); err != nil {
		return nil, err
	}
	return w, nil
}

// Sealed reports whether the log has been sealed.
func (w *Writer) Sealed() bool { return !w.isOpen() }

// Append writes a batch of less than 4 GiB, and returns its number once it is durable. After an error, the Writer must be closed.
func (w *Writer) Append(data []byte) (number uint64, err error) {
	length := roundUp(headerSize+int64(len(data)), w.file.Unit())
	written := length
	if w.offset+length > w.size && length < largeBatch {
		written += roundUp(min(max(w.size, leastZeros), mostZeros), pageSize)
	}
	p := w.zeros(written)
	Batch{w.next, time.Now(), data}.put(p, w.name.Log)
	if err := w.file.Write(p, w.offset); err != nil {
		return 0, err
	}
	// The writer writes and then looks for the seal, while a successor seals and then reads. So at least one sees the other.
	if w.Sealed() {
		return 0, ErrSealed
	}
	w.size, w.offset, w.next = max(w.size, w.offset+written), w.offset+length, w.next+1
	return w.next - 1, nil
}

func (w *Writer) zeros(n int64) []byte {
	if n > int64(len(w.buffer)) {
		w.buffer = aligned(n + n/4)
	}
	clear(w.buffer[:n])
	return w.buffer[:n]
}

// Rotate makes the next batch the first of a file.
func (w *Writer) Rotate() error {
	if w.offset == 0 {
		return nil
	}
	name := Name{w.name.Prefix, w.name.Log, w.next}
	f, err := diskOf(name.Prefix).Create(name.Path(), w.mode)
	if err != nil {
		return err
	}
	_ = w.file.Close() // it is synced
	w.name, w.file, w.offset, w.size, w.buffer = name, f, 0, 0, nil
	return nil
}

// Close closes the current file. It does not seal the log.
func (w *Writer) Close() error { return w.file.Close() }
