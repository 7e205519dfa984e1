package simdisk

import (
	"math/rand/v2"
	"slices"
)

// sectorSize is the unit that a disk writes atomically.
const sectorSize = 512

// file is one file of a disk. Unless a sync has failed, applying pending to synced yields the real file, whose length is size.
type file struct {
	synced  []byte
	pending []change // in the order of their positions
	size    int64
}

// change writes data at offset or, if it has no data, makes offset the file's size.
type change struct {
	position Position
	offset   int64
	data     []byte
}

func (c change) end() int64 { return c.offset + int64(len(c.data)) }

func (c change) applyTo(content []byte) []byte {
	if missing := c.end() - int64(len(content)); missing > 0 {
		content = append(content, make([]byte, missing)...)
	}
	if c.data == nil {
		return content[:c.offset]
	}
	copy(content[c.offset:], c.data)
	return content
}

// sectors splits a change into its atomic parts.
func (c change) sectors() (parts []change) {
	for {
		n := sectorSize - c.offset%sectorSize
		if int64(len(c.data)) <= n {
			return append(parts, c)
		}
		parts = append(parts, change{c.position, c.offset, c.data[:n]})
		c.offset, c.data = c.offset+n, c.data[n:]
	}
}

func (f *file) add(c change) {
	f.pending = append(f.pending, c)
	if c.data == nil || c.end() > f.size {
		f.size = c.end()
	}
}

func (f *file) writeBack(upTo Position) {
	n := 0
	for ; n < len(f.pending) && f.pending[n].position <= upTo; n++ {
		f.synced = f.pending[n].applyTo(f.synced)
	}
	f.pending = slices.Delete(f.pending, 0, n)
}

// afterPowerLoss returns a content that the file may have after a power loss, and how many changes it lacks in whole or in
// part. The pending changes survive up to a random one. Each of the others is dropped, torn or kept.
func (f *file) afterPowerLoss(r *rand.Rand) (content []byte, lost int) {
	content = slices.Clone(f.synced)
	intact := r.IntN(len(f.pending) + 1)
	for _, c := range f.pending[:intact] {
		content = c.applyTo(content)
	}
	for _, c := range f.pending[intact:] {
		chance := []float64{0, 0.5, 1}[r.IntN(3)] // of each sector to survive
		whole := true
		for _, sector := range c.sectors() {
			if r.Float64() < chance {
				content = sector.applyTo(content)
			} else {
				whole = false
			}
		}
		if !whole {
			lost++
		}
	}
	return content, lost
}
