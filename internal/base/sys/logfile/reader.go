package logfile

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"slices"
)

// Reader reads the logs with one prefix. It keeps their files open, so that it can read them even if they are removed. It is not
// safe for concurrent use.
type Reader struct {
	prefix string
	files  map[int64]map[uint64]*os.File // by log and first batch
}

// NewReader returns a Reader that has no files open yet.
func NewReader(prefix string) *Reader {
	return &Reader{prefix: prefix, files: map[int64]map[uint64]*os.File{}}
}

// Open opens the files that exist now. If it gets a file of a log, it also gets all later ones.
func (r *Reader) Open() error {
	names, err := List(r.prefix)
	if err != nil {
		return err
	}
	for _, n := range slices.Backward(names) {
		if n.First == 0 || r.files[n.Log][n.First] != nil {
			continue
		}
		f, err := openForReading(n.Path())
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		if r.files[n.Log] == nil {
			r.files[n.Log] = map[uint64]*os.File{}
		}
		r.files[n.Log][n.First] = f
	}
	return nil
}

// IsEmpty reports whether no file is open.
func (r *Reader) IsEmpty() bool { return len(r.files) == 0 }

// Close closes the files.
func (r *Reader) Close() {
	for _, files := range r.files {
		for _, f := range files {
			_ = f.Close() // read-only
		}
	}
	clear(r.files)
}

// A Cursor is a position in a log.
type Cursor struct {
	log    int64
	file   uint64
	offset int64
	next   uint64 // the number of the batch that should be there
}

// At returns the position of a batch that begins a file.
func At(log int64, first uint64) Cursor { return Cursor{log: log, file: first, next: first} }

// Has reports whether the file of a position is open.
func (r *Reader) Has(c Cursor) bool { return r.files[c.log][c.file] != nil }

// Read returns the intact batches from c on, and moves c behind them. A batch that is torn, or still being written, is left out.
// If numbers are missing before the last batch, the log is damaged.
func (r *Reader) Read(c *Cursor) (batches []Batch, err error) {
	// Reading is not atomic, so it can miss a batch that is being written, and find the next. By then the former is complete.
	for complete := uint64(0); ; {
		seen, err := r.read(c, complete, func(b Batch) { batches = append(batches, b) })
		if seen == 0 || err != nil {
			return batches, err
		}
		complete = seen
	}
}

// read calls f with the batches from c on, up to one that follows a gap and whose number exceeds complete. It then returns that number.
func (r *Reader) read(c *Cursor, complete uint64, f func(Batch)) (afterGap uint64, err error) {
	for _, file := range slices.Sorted(maps.Keys(r.files[c.log])) {
		if file < c.file {
			continue
		}
		var offset int64
		if file == c.file {
			offset = c.offset
		}
		data, err := readFrom(r.files[c.log][file], offset)
		if err != nil {
			return 0, err
		}
		for at := int64(0); at < int64(len(data)); {
			b, intact := parseBatch(data[at:], c.log)
			switch {
			case !intact || b.Number < c.next:
				at += sectorSize
			case b.Number > max(c.next, complete):
				return lastNumber(data[at:], c.log), nil
			default:
				at += roundUp(headerSize+int64(len(b.Data)), sectorSize)
				c.file, c.offset, c.next = file, offset+at, b.Number+1
				f(b)
			}
		}
	}
	return 0, nil
}

// lastNumber returns the highest number of an intact batch in data.
func lastNumber(data []byte, log int64) (last uint64) {
	for at := 0; at < len(data); at += sectorSize {
		b, _ := parseBatch(data[at:], log)
		last = max(last, b.Number)
	}
	return last
}

// readFrom returns a file from an offset on. It reads whole pages, as direct I/O may demand.
func readFrom(f *os.File, offset int64) ([]byte, error) {
	info, err := f.Stat()
	if err != nil || info.Size() <= offset {
		return nil, err
	}
	from := offset / pageSize * pageSize
	p := aligned(roundUp(info.Size(), pageSize) - from)
	// After the short read at the end of the file, ReadAt tries an offset that direct I/O may reject.
	n, err := f.ReadAt(p, from)
	if err != nil && err != io.EOF && from+int64(n) < info.Size() {
		return nil, err
	}
	return p[min(offset-from, int64(n)):n], nil
}
