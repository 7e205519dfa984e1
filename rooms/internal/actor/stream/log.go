package stream

import (
	"encoding/binary"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// Log is a ring buffer of the latest reliable messages and their
// audiences, shared by all members. It holds at most maxEntries messages in
// maxBytes, evicts the oldest, and grows on demand.
type Log struct {
	maxEntries, maxBytes int

	floor   wire.Seq        // the log holds every message after this one
	entries []loggedMessage // ring
	first   int             // index of the oldest entry
	n       int
	buf     []byte // ring of contiguous records
	tail    int    // offset of the next record
}

// loggedMessage is a message in the log. Its record holds the IDs of the listed
// members, then the payload.
type loggedMessage struct {
	aud       peer.Audience
	named     int
	off, size int
}

// NewLog returns an empty log with the given limits.
func NewLog(maxEntries, maxBytes int) Log {
	return Log{maxEntries: maxEntries, maxBytes: maxBytes}
}

// Floor returns the number after which the log holds every message.
func (l *Log) Floor() wire.Seq { return l.floor }

// Len returns the number of messages.
func (l *Log) Len() int { return l.n }

// Last returns the newest message's number.
func (l *Log) Last() wire.Seq { return l.floor + wire.Seq(l.n) }

// Add appends the next message. A message larger than maxBytes empties the log,
// because no client can resume from before it.
func (l *Log) Add(aud peer.Audience, listed []wire.MemberID, payload []byte) {
	size := 8*len(listed) + len(payload)
	if size > l.maxBytes {
		l.Reset(l.Last() + 1)
		return
	}
	if l.n == l.maxEntries {
		l.evict()
	}
	off := l.place(max(size, 1))
	b := l.buf[off:off]
	for _, id := range listed {
		b = binary.BigEndian.AppendUint64(b, uint64(id))
	}
	copy(l.buf[off+len(b):], payload)
	l.growEntries()
	l.entries[(l.first+l.n)%len(l.entries)] = loggedMessage{aud, len(listed), off, size}
	l.n++
	l.tail = off + max(size, 1)
}

// Reset empties the log. The next message is floor+1.
func (l *Log) Reset(floor wire.Seq) {
	l.floor, l.first, l.n, l.tail = floor, 0, 0, 0
}

func (l *Log) evict() {
	l.first = (l.first + 1) % len(l.entries)
	l.n--
	l.floor++
}

// place returns the offset for a record of size bytes. It makes space by
// growing the buffer or, at the limit, by evicting.
func (l *Log) place(size int) int {
	for {
		if off, ok := l.fit(size); ok {
			return off
		}
		if len(l.buf) < l.maxBytes {
			l.growBuf(size)
		} else {
			l.evict()
		}
	}
}

// fit looks for free space for a record.
func (l *Log) fit(size int) (off int, ok bool) {
	if l.n == 0 {
		return 0, size <= len(l.buf)
	}
	head := l.entries[l.first].off
	switch {
	case l.tail <= head: // the records wrap around
		return l.tail, head-l.tail >= size
	case len(l.buf)-l.tail >= size:
		return l.tail, true
	default:
		return 0, head >= size
	}
}

// growBuf doubles the buffer, up to its limit, and compacts the records.
func (l *Log) growBuf(size int) {
	next := make([]byte, min(max(2*len(l.buf), len(l.buf)+size, 512), l.maxBytes))
	at := 0
	for i := range l.n {
		e := &l.entries[(l.first+i)%len(l.entries)]
		copy(next[at:], l.buf[e.off:e.off+e.size])
		e.off = at
		at += max(e.size, 1)
	}
	l.buf, l.tail = next, at
}

func (l *Log) growEntries() {
	if l.n < len(l.entries) {
		return
	}
	next := make([]loggedMessage, min(max(2*l.n, 16), l.maxEntries))
	for i := range l.n {
		next[i] = l.entries[(l.first+i)%len(l.entries)]
	}
	l.entries, l.first = next, 0
}

// Beyond returns how many of the oldest messages must be dropped for the rest
// to fit in bytes.
func (l *Log) Beyond(bytes int) int {
	for i := l.n - 1; i >= 0; i-- {
		if bytes -= l.entries[(l.first+i)%len(l.entries)].size; bytes < 0 {
			return i + 1
		}
	}
	return 0
}

// Get returns a message that the log holds: Floor < seq <= Last. It is valid until the next Add.
func (l *Log) Get(seq wire.Seq) Message {
	e := l.entries[(l.first+int(seq-l.floor-1))%len(l.entries)]
	return Message{Audience: e.aud, Named: e.named, Record: l.buf[e.off : e.off+e.size]}
}

// Message is a message in a Log. It is part of the migration format.
type Message struct {
	_        struct{} `cbor:",toarray"`
	Audience peer.Audience
	Named    int    // the number of members that the audience lists
	Record   []byte // their IDs, then the payload
}

// Payload returns the message's payload.
func (m Message) Payload() []byte { return m.Record[8*m.Named:] }

// Listed returns the members that the message's audience lists.
func (m Message) Listed() []wire.MemberID {
	ids := make([]wire.MemberID, m.Named)
	for i := range ids {
		ids[i] = wire.MemberID(binary.BigEndian.Uint64(m.Record[8*i:]))
	}
	return ids
}

// Addresses reports whether the message was addressed to a member, assuming that
// it had joined by then.
func (m Message) Addresses(id wire.MemberID) bool {
	if m.Audience == peer.ToAll {
		return true
	}
	for i := range m.Named {
		if wire.MemberID(binary.BigEndian.Uint64(m.Record[8*i:])) == id {
			return m.Audience == peer.ToOnly
		}
	}
	return m.Audience == peer.ToAllBut
}

// Addressed counts the messages to a member after from.
func (l *Log) Addressed(id wire.MemberID, from wire.Seq) (n int) {
	for seq := from + 1; seq <= l.Last(); seq++ {
		if l.Get(seq).Addresses(id) {
			n++
		}
	}
	return n
}

// Bytes returns the size of the buffer for records.
func (l *Log) Bytes() int { return len(l.buf) }

// Memory returns the memory that the log holds.
func (l *Log) Memory() int {
	const entryBytes = 32
	return len(l.buf) + entryBytes*len(l.entries)
}
