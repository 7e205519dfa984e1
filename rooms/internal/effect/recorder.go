package effect

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/wire"
)

// maxBuffer is the capacity above which a Recorder does not keep its buffers.
const maxBuffer = 4 << 10

// Recorder collects the record of the current event or tick. The zero value is
// ready to use. It is not safe for concurrent use.
type Recorder struct {
	Checksum uint64

	recorded uint64 // the checksum in the last record
	build    string // for the next record
	effects  []byte
	timers   []byte // recorded only together with effects
	full     string // target of the last Overflow
	record   []byte
}

// Begin makes the next record name the build of a new instance.
func (r *Recorder) Begin(build string) { r.build = build }

// Output adds a message or a response to the checksum.
func (r *Recorder) Output(data []byte) { r.Checksum = r.Checksum*31 + xxhash.Sum64(data) }

// Add adds an effect to the current record.
func (r *Recorder) Add(e *Effect) {
	switch {
	case e.Kind == Timer:
		r.timers = appendEffect(r.timers, e)
	case e.Kind != Overflow:
		r.effects = appendEffect(r.effects, e)
	case e.To != r.full:
		r.effects, r.full = appendEffect(r.effects, e), e.To
	}
}

// Take ends the current event or tick. It returns the record, which is valid until
// the next call, or nil if there is nothing to record. A change of only the checksum
// counts if compare is set.
func (r *Recorder) Take(lastNumber uint64, compare bool) []byte {
	changed := compare && r.recorded != r.Checksum
	if len(r.effects) == 0 && r.build == "" && !changed {
		r.timers = r.timers[:0]
		return nil
	}
	b := binary.BigEndian.AppendUint64(wire.AppendStr8(r.record[:0], r.build), r.Checksum)
	b = binary.BigEndian.AppendUint64(b, 0) // no fingerprint
	if b = binary.BigEndian.AppendUint64(b, lastNumber); len(r.effects) > 0 {
		b = append(append(b, r.timers...), r.effects...)
	}
	r.recorded, r.build, r.full, r.record, r.timers, r.effects = r.Checksum, "", "", b, r.timers[:0], r.effects[:0]
	if cap(b) > maxBuffer {
		r.record, r.timers, r.effects = nil, nil, nil
	}
	return b
}
