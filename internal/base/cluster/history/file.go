package history

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/atomicfile"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
)

const (
	saveInterval = 5 * time.Second
	// saveRate limits the bytes per second that a large history writes, by lengthening the interval.
	saveRate = 256 << 10
	// idleInterval makes events leave the disk when they expire.
	idleInterval = time.Hour
	trailerBytes = 1 + 4
	unsaved      = 2 // in the trailer
)

// File keeps a Log on disk, for the next process of a node. Its format is that of Save, followed by u8 1 after a
// shutdown, or 2 after one that could not save | u32 CRC of all before.
type File struct {
	Path string
	Log  *Log
}

// Load reads the file, if there is one. Call it before the first Add. If the last process did not shut down, an event
// says so.
func (f File) Load() error {
	raw, err := os.ReadFile(f.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	end := len(raw) - trailerBytes
	if end < 0 || crc32.ChecksumIEEE(raw[:end+1]) != binary.BigEndian.Uint32(raw[end+1:]) {
		return fmt.Errorf("%s is damaged", f.Path)
	}
	if err := f.Log.Load(bytes.NewReader(raw[:end])); err != nil {
		return err
	}
	switch raw[end] {
	case unsaved:
		f.Log.Add(Event{What: NodeEnded, Text: "had shut down, but could not save its last events, as on a full disk"})
	case 0:
		f.Log.Add(Event{What: NodeLost, Text: "had ended without a shutdown, as in a crash or a power failure; its last events may be missing"})
	}
	return nil
}

// Run saves the log when it has changed, and a last time when ctx is done. It reports the first of each series of
// failures.
func (f File) Run(ctx context.Context, report func(error)) {
	var failing bool
	var saved time.Time
	for wait := time.Duration(0); ; {
		final := !retry.Sleep(ctx, wait) || ctx.Err() != nil
		wait = saveInterval
		if !f.Log.changed.Swap(false) && !final && !failing && time.Since(saved) < idleInterval {
			continue
		}
		size, err := f.save(final)
		if err != nil && final {
			err = errors.Join(err, f.markUnsaved())
		}
		if err != nil && !failing {
			report(err)
		}
		if final {
			return
		}
		failing, saved, wait = err != nil, time.Now(), max(wait, time.Duration(size)*time.Second/saveRate)
	}
}

// markUnsaved records a shutdown in the last file that was saved. It overwrites the trailer, which needs no free space.
func (f File) markUnsaved() error {
	file, err := os.OpenFile(f.Path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	raw, err := io.ReadAll(file)
	if end := len(raw) - trailerBytes; err == nil && end >= 0 && crc32.ChecksumIEEE(raw[:end+1]) == binary.BigEndian.Uint32(raw[end+1:]) {
		raw[end] = unsaved
		_, err = file.WriteAt(binary.BigEndian.AppendUint32([]byte{unsaved}, crc32.ChecksumIEEE(raw[:end+1])), int64(end))
	}
	return errors.Join(err, file.Close())
}

// save replaces the file, and returns its size. A failure leaves the previous one.
func (f File) save(final bool) (size int64, err error) {
	if err := os.MkdirAll(filepath.Dir(f.Path), 0o700); err != nil {
		return 0, err
	}
	if final {
		f.Log.EndLag()
	}
	err = atomicfile.Replace(f.Path, atomicfile.Options{}, func(next *os.File) error {
		sum := crc32.NewIEEE()
		w := io.MultiWriter(next, sum)
		err := errors.Join(f.Log.write(w), binary.Write(w, binary.BigEndian, final))
		err = errors.Join(err, binary.Write(next, binary.BigEndian, sum.Sum32()))
		size, _ = next.Seek(0, io.SeekCurrent) // only for pacing
		return err
	})
	return size, err
}
