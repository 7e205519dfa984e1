package save

import "time"

const (
	// deltasFrom is the size of a room's encoding from which it saves its changes. That takes a copy of it in memory.
	deltasFrom = 4 << 10
	// minGrowth is how many bytes of changes may follow even the smallest checkpoint.
	minGrowth = 8 << 10
	// MaxBaseAge is the age at which a checkpoint with changes is replaced in any case. It bounds how long the store keeps
	// what a room has deleted, and how far the room goes back if the next checkpoint is corrupt.
	MaxBaseAge = 5 * time.Minute
	// maxPause is the most checkpoints in a row for which a room that changes much tries no delta.
	maxPause = 31
)

// base is the whole checkpoint that a room's saves build on. They store only the changes, until those together outgrow it.
// With the zero value, the next save is whole. Times are relative to any fixed point.
type base struct {
	at      time.Duration
	bytes   int32 // as stored; 0 if nothing may follow
	version uint32

	pause, skips uint8 // the length of the last pause of deltas, and what is left of it, in checkpoints
}

// Stored records a checkpoint that the store has accepted, and its state version.
func (b *base) Stored(now time.Duration, bytes int, version uint32) {
	b.at, b.bytes, b.version = now, clip(bytes), version
}

// Drop makes the next save whole.
func (b *base) Drop() { b.bytes = 0 }

// Bytes returns the size of the checkpoint, or 0 if there is none.
func (b *base) Bytes() int { return int(b.bytes) }

// Expires returns when the checkpoint takes no more changes.
func (b *base) Expires() time.Duration { return b.at + MaxBaseAge }

// Takes reports whether further changes in a state version may follow the written bytes. limit is the store's limit on a
// checkpoint: changes never take a room beyond it unnoticed.
func (b *base) Takes(now time.Duration, version uint32, written, limit int) bool {
	current := b.bytes > 0 && version == b.version && now < b.Expires()
	return current && written < min(max(b.Bytes(), minGrowth), limit-b.Bytes())
}

// MaxDelta returns the size above which a delta is not worth writing, or could exceed the store's limit.
func (b *base) MaxDelta(written, limit int) int { return min(b.Bytes()/2, limit-b.Bytes()-written) }

// Saved records a delta that was small enough.
func (b *base) Saved() { b.pause = 0 }

// Wasted records a delta that was too large. It has cost time, so each one in a row doubles the pause before the next try.
func (b *base) Wasted() { b.skips, b.pause = b.pause, min(2*b.pause+1, maxPause) }

// TryDeltas reports whether deltas should follow a checkpoint whose encoding has the given size. Call it once for each.
func (b *base) TryDeltas(bytes int) bool {
	if b.skips > 0 {
		b.skips--
		return false
	}
	return bytes >= deltasFrom
}
