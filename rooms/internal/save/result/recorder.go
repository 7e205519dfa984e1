package result

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
)

// Recorder makes a room's results. It keeps a copy of the sections of the last one. The
// first result of the zero value is Whole. It is not safe for concurrent use.
type Recorder struct {
	sections [sections][]byte
	hashes   hashes
	version  uint32
	lengths  [queues]int32
	added    [queues]int32 // since the last result
}

// Resume returns a Recorder whose results follow the body of a checkpoint. stateBytes is the size of its
// state, or 0 if that is unknown.
func Resume(body []byte, version uint32, stateBytes int) (Recorder, error) {
	c, err := newChain(body, version, stateBytes)
	if err != nil {
		return Recorder{}, err
	}
	r := Recorder{sections: c.sections, hashes: hashAll(c.sections), version: version}
	for q, items := range c.queues {
		r.lengths[q] = int32(len(items))
	}
	return r, nil
}

// Added notes that a queue has gained an item.
func (r *Recorder) Added(q Queue) { r.added[q]++ }

// Lacks returns how many of the last items of a queue with the given length the next result needs.
func (r *Recorder) Lacks(q Queue, length int) int {
	if added := int(r.added[q]); added < length && length-added <= int(r.lengths[q]) {
		return added
	}
	return length
}

// Section returns a section of the last result.
func (r *Recorder) Section(s Section) []byte { return r.sections[s] }

// Bytes returns the size of the sections of the last result.
func (r *Recorder) Bytes() (n int) {
	for _, section := range r.sections {
		n += len(section)
	}
	return n
}

// Version returns the state version of the last result.
func (r *Recorder) Version() uint32 { return r.version }

// Room is a room at the time of a result.
type Room struct {
	Flags    Flags
	Version  uint32
	Sections [sections][]byte
	Lengths  [queues]int
	Tails    [queues][]byte // a CBOR array of the items that Lacks asks for; empty if there are none
	// Worth, unless it is 0, is the size above which the caller discards the result. No time is spent on such a one.
	Worth int
}

// Append appends the result that leads to room, and reports whether the checkpoint has
// changed. If not, the result may be omitted.
func (r *Recorder) Append(b []byte, room *Room) (_ []byte, changed bool) {
	flags, start := room.Flags, len(b)
	if len(r.sections[Runtime]) == 0 {
		flags |= Whole
	}
	b = binary.AppendUvarint(append(b, byte(flags), 0, 0, 0, 0), uint64(room.Version))
	changed, r.version = room.Version != r.version, room.Version
	for s, section := range room.Sections {
		at := len(b)
		if !bytes.Equal(section, r.sections[s]) {
			b, changed = appendDelta(b, r.sections[s], section, cmp.Or(room.Worth, maxSection)), true
			r.keep(Section(s), section)
		}
		var length [binary.MaxVarintLen64]byte
		b = slices.Insert(b, at, binary.AppendUvarint(length[:0], uint64(len(b)-at))...)
	}
	binary.BigEndian.PutUint32(b[start+1:], r.hashes.checksum())
	for q, length := range room.Lengths {
		b = appendBytes(binary.AppendUvarint(b, uint64(length)), room.Tails[q])
		changed = changed || len(room.Tails[q]) > 0 || length != int(r.lengths[q])
		r.lengths[q], r.added[q] = int32(length), 0
	}
	return b, changed
}

// keep copies a section, into memory of at most about twice its size.
func (r *Recorder) keep(s Section, section []byte) {
	buf := r.sections[s][:0]
	if n := len(section); n > cap(buf) || 2*n+64 < cap(buf) {
		buf = slices.Grow([]byte(nil), n+n/8)
	}
	r.sections[s], r.hashes[s] = append(buf, section...), hash(section)
}

// AppendBody appends the checkpoint at the last result. log and receipts are the whole queues, encoded like Room.Tails.
func (r *Recorder) AppendBody(b, log, receipts []byte) ([]byte, error) {
	m := image{r.sections, [queues][]byte{Log: log, Receipts: receipts}}
	return m.appendBody(b)
}

// Of returns a Whole result that leads to the body of a checkpoint.
func Of(body []byte, version uint32, flags Flags) ([]byte, error) {
	m, err := split(body, 0)
	if err != nil {
		return nil, err
	}
	room := Room{Flags: flags, Version: version, Sections: m.sections, Tails: m.queues}
	var c Chain
	for q := range queues {
		if err := c.extend(q, m.queues[q]); err != nil {
			return nil, err
		}
		room.Lengths[q] = len(c.queues[q])
	}
	b, _ := new(Recorder).Append(nil, &room)
	return b, nil
}
