package history

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/klauspost/compress/s2"
)

// saved is the header that Save writes. It must change whenever older builds could not read the events. They read
// only the first two lists, and write nothing more. After those come u64 time at which recording began, and the others.
const saved = "limpet history 3\n"

// Save writes the history for the next process in a handover. It ends the open lag episodes.
func (l *Log) Save(w io.Writer) error {
	l.EndLag()
	return l.write(w)
}

// write writes the events so far, without the open lag episodes.
func (l *Log) write(w io.Writer) error {
	if _, err := io.WriteString(w, saved); err != nil {
		return fmt.Errorf("save history: %w", err)
	}
	for i := range l.lists {
		if i == roomLagList {
			if err := binary.Write(w, binary.BigEndian, l.began.UnixMicro()); err != nil {
				return fmt.Errorf("save history: %w", err)
			}
		}
		if err := l.lists[i].save(w); err != nil {
			return fmt.Errorf("save history: %w", err)
		}
	}
	return nil
}

// save writes u64 time of the newest dropped event | u32 number of blocks, and then for each block u64 time of its
// newest event | u32 size | compressed events.
func (l *list) save(w io.Writer) error {
	l.mu.Lock()
	blocks, lost := slices.Clone(l.full), l.lost // full blocks never change
	if len(l.last.events) > 0 {
		blocks = append(blocks, block{s2.Encode(nil, l.last.events), l.last.newest}) //nolint:staticcheck // saved histories are in this format
	}
	l.mu.Unlock()
	old := time.Now().Add(-Keep).UnixMicro()
	blocks = slices.DeleteFunc(blocks, func(b block) bool { return b.newest < old })
	out := binary.BigEndian.AppendUint64(nil, uint64(lost))
	out = binary.BigEndian.AppendUint32(out, uint32(len(blocks)))
	for _, b := range blocks {
		out = binary.BigEndian.AppendUint64(out, uint64(b.newest))
		out = binary.BigEndian.AppendUint32(out, uint32(len(b.events)))
		if _, err := w.Write(append(out, b.events...)); err != nil {
			return err
		}
		out = out[:0]
	}
	_, err := w.Write(out)
	return err
}

var errNotSaved = errors.New("read history: unsupported format")

// Load reads what Save has written. Call it before the first Add.
func (l *Log) Load(r io.Reader) error {
	head := make([]byte, len(saved))
	if _, err := io.ReadFull(r, head); err != nil || string(head) != saved {
		return errors.Join(errNotSaved, err)
	}
	for i := range l.lists {
		if i == roomLagList {
			var began int64
			switch err := binary.Read(r, binary.BigEndian, &began); err {
			case nil:
				l.began = time.UnixMicro(began)
			case io.EOF: // saved by an earlier release, which kept an hour
				l.began = time.Now().Add(-time.Hour)
				return nil
			default:
				return errors.Join(errNotSaved, err)
			}
		}
		if err := l.lists[i].load(r); err != nil {
			return errors.Join(errNotSaved, err)
		}
	}
	return nil
}

func (l *list) load(r io.Reader) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	var all struct {
		Lost   int64
		Blocks uint32
	}
	if err := binary.Read(r, binary.BigEndian, &all); err != nil {
		return errors.Join(errNotSaved, err)
	}
	l.lost = all.Lost
	for range all.Blocks {
		var head struct {
			Newest int64
			Size   uint32
		}
		if err := binary.Read(r, binary.BigEndian, &head); err != nil || int(head.Size) > l.most-l.packed {
			return errors.Join(errNotSaved, err)
		}
		b := block{events: make([]byte, head.Size), newest: head.Newest}
		if _, err := io.ReadFull(r, b.events); err != nil {
			return err
		}
		if n, err := s2.DecodedLen(b.events); err != nil || n > blockBytes {
			return errors.Join(errNotSaved, err)
		}
		l.full = append(l.full, b)
		l.packed += len(b.events)
	}
	l.dropLocked(time.Now().Add(-Keep).UnixMicro()) // leaves room for the next block
	return nil
}
