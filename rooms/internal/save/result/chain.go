package result

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/rooms/internal/save/codec"
)

// Chain applies results to a checkpoint. The zero value stands for a room without one.
// After an error, only a result that is Whole can be applied.
type Chain struct {
	Version uint32 // of the state
	Flags   Flags  // of the last result

	sections [sections][]byte
	pending  [sections][]patch // not yet applied to the sections
	queues   [queues][]item
	checksum uint32 // that the sections should have
}

// NewChain returns a chain that starts at the body of a checkpoint, which may be nil.
func NewChain(body []byte, version uint32) (*Chain, error) { return newChain(body, version, 0) }

// newChain is NewChain with the argument of split.
func newChain(body []byte, version uint32, stateBytes int) (*Chain, error) {
	c := &Chain{Version: version}
	if body == nil {
		return c, nil
	}
	m, err := split(body, stateBytes)
	if err != nil {
		return nil, err
	}
	c.sections = m.sections
	for q, array := range m.queues {
		if err := c.extend(Queue(q), array); err != nil {
			return nil, err
		}
	}
	return c, nil
}

func (c *Chain) extend(q Queue, array []byte) error {
	if len(array) == 0 {
		return nil
	}
	var items []item
	err := codec.Decoding.Unmarshal(array, &items)
	c.queues[q] = append(c.queues[q], items...)
	return err
}

const headBytes = 1 + 4

// Apply applies the next result. It retains the result's memory.
func (c *Chain) Apply(result []byte) error {
	if len(result) < headBytes {
		return errMalformed
	}
	if FlagsOf(result)&Whole != 0 {
		*c = Chain{}
	}
	r := reader{b: result[headBytes:]}
	c.Flags, c.checksum, c.Version = FlagsOf(result), binary.BigEndian.Uint32(result[1:]), uint32(r.number(math.MaxUint32))
	for s := range sections {
		delta := r.bytes()
		if len(delta) == 0 {
			continue
		}
		p, err := parseDelta(delta, c.size(s))
		if err != nil {
			return err
		}
		c.pending[s] = append(c.pending[s], p)
	}
	for q := range queues {
		length := int(r.number(math.MaxInt32))
		if err := c.extend(q, r.bytes()); err != nil {
			return err
		}
		if length > len(c.queues[q]) {
			return errMalformed
		}
		c.queues[q] = c.queues[q][len(c.queues[q])-length:]
	}
	return r.err
}

// StateBytes returns the size of the state.
func (c *Chain) StateBytes() int { return c.size(State) }

// size returns the size of a section at the last result.
func (c *Chain) size(s Section) int {
	if n := len(c.pending[s]); n > 0 {
		return c.pending[s][n-1].size()
	}
	return len(c.sections[s])
}

// Body returns the checkpoint at the last result, of which there must be one.
func (c *Chain) Body() ([]byte, error) {
	for s, patches := range c.pending {
		if len(patches) > 0 {
			c.sections[s], c.pending[s] = combine(patches).apply(c.sections[s]), nil
		}
	}
	if hashAll(c.sections).checksum() != c.checksum {
		return nil, errors.New("results follow another checkpoint")
	}
	m := image{sections: c.sections}
	for q, items := range c.queues {
		if len(items) > 0 {
			m.queues[q] = codec.AppendArray(nil, len(items))
		}
		for _, it := range items {
			m.queues[q] = append(m.queues[q], it...)
		}
	}
	return m.appendBody(nil)
}

// hash is 0 for an absent section.
func hash(section []byte) uint32 {
	if len(section) == 0 {
		return 0
	}
	return uint32(xxhash.Sum64(section))
}

func hashAll(all [sections][]byte) (h hashes) {
	for s, section := range all {
		h[s] = hash(section)
	}
	return h
}
