package save

// Compressing a small state costs more than encoding and storing it, and gains little if it consists of positions or
// IDs. So the periodic checkpoints of such a room, which the next one replaces, are stored uncompressed. A
// smaller gain is enough in a room that is saved often, because such rooms are most of what a host writes.

// skipCompressions is the number of checkpoints after which compression is tried again.
const skipCompressions = 30

// compression decides which of a room's periodic checkpoints are compressed.
type compression struct {
	skips   uint8 // left
	kib     uint8 // size of the state that was last compressed, rounded up
	skipped bool  // the room's latest checkpoint is uncompressed
}

// skip reports whether to store a state of the given size uncompressed. limit is the store's limit on a checkpoint.
func (c *compression) skip(size, limit int) bool {
	c.skipped = c.skips > 0 && size <= 2*int(c.kib)<<10 && size <= limit/2
	if c.skipped {
		c.skips--
	}
	return c.skipped
}

// tried records the sizes of a state, which must be below 255 KiB, and of its compressed checkpoint.
func (c *compression) tried(size, stored int, often bool) {
	*c = compression{kib: uint8(size>>10 + 1)}
	worthwhile := 2*stored <= size || (often && 3*stored <= 2*size)
	if !worthwhile {
		c.skips = skipCompressions
	}
}

// worthRepeating reports whether a room that is unloaded should replace its latest checkpoint with a compressed one.
func (c *compression) worthRepeating() bool { return c.skipped && c.kib > 2 }

// sealSmall seals a checkpoint in the room's loop.
func (s *Saver) sealSmall(sub *submission) error {
	c, size := &s.compression, len(*sub.rest.state)
	sub.rest.plain = c.skip(size, s.limit())
	err := sub.seal()
	if err == nil && !c.skipped {
		c.tried(size, len(sub.data), !sub.later)
	}
	return err
}
