package profiles

import (
	"encoding/binary"
	"hash/crc32"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/wire"
)

const (
	buckets       = 1 << 14
	maxCacheBytes = 128 << 20 // rooms beyond it are read in every search
	cacheLifetime = 24 * time.Hour
)

// entry is what a search has read of a room.
type entry struct {
	room, terms []byte
	epoch       wire.Epoch
	// settled means that no host was running the room. Its state then stays the same for as long as its epoch does.
	settled bool
}

// An encoded entry has its epoch and settled in 8 bytes, the lengths of room and terms in 2 each, and then those.
const entryHead = 12

func (e entry) encode() []byte {
	version := uint64(e.epoch) << 1
	if e.settled {
		version |= 1
	}
	head := binary.LittleEndian.AppendUint64(make([]byte, 0, entryHead), version)
	head = binary.LittleEndian.AppendUint16(head, uint16(len(e.room)))
	head = binary.LittleEndian.AppendUint16(head, uint16(len(e.terms)))
	return slices.Concat(head, e.room, e.terms)
}

// bucket is a sequence of encoded entries, so that a million of them give the garbage collector nothing to trace. Its
// bytes never change, and can be read without a lock.
type bucket []byte

// first splits a bucket that is not empty.
func (b bucket) first() (e entry, rest bucket) {
	version := binary.LittleEndian.Uint64(b)
	terms := entryHead + int(binary.LittleEndian.Uint16(b[8:]))
	end := terms + int(binary.LittleEndian.Uint16(b[10:]))
	return entry{b[entryHead:terms], b[terms:end], wire.Epoch(version >> 1), version&1 == 1}, b[end:]
}

// cut splits a bucket around a room's entry, like bytes.Cut.
func (b bucket) cut(room wire.RoomID) (before bucket, e entry, after bucket, found bool) {
	for rest := b; len(rest) > 0; rest = after {
		if e, after = rest.first(); string(e.room) == string(room) {
			return b[:len(b)-len(rest)], e, after, true
		}
	}
	return b, entry{}, nil, false
}

// cache holds entries by room. It empties itself cacheLifetime after its first entry, which frees its memory and forgets
// the users who are gone. The zero value is ready, and safe for concurrent use.
type cache struct {
	mu      sync.Mutex
	buckets []bucket // nil while it is empty
	bytes   int
}

func bucketOf(room wire.RoomID) int { return int(crc32.ChecksumIEEE([]byte(room)) % buckets) }

func (c *cache) bucket(i int) bucket {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.buckets == nil {
		return nil
	}
	return c.buckets[i]
}

func (c *cache) get(room wire.RoomID) (entry, bool) {
	_, e, _, found := c.bucket(bucketOf(room)).cut(room)
	return e, found
}

// set replaces a room's encoded entry. It removes the entry if that is nil, or does not fit.
func (c *cache) set(room wire.RoomID, encoded []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.buckets == nil {
		c.buckets = make([]bucket, buckets)
		time.AfterFunc(cacheLifetime, c.clear)
	}
	b := &c.buckets[bucketOf(room)]
	before, _, after, found := b.cut(room)
	c.bytes -= len(*b)
	if found {
		*b = slices.Concat(before, after)
	}
	if c.bytes+len(*b)+len(encoded) <= maxCacheBytes {
		*b = append(*b, encoded...) // beyond what readers see
	}
	c.bytes += len(*b)
}

func (c *cache) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.buckets, c.bytes = nil, 0
}
