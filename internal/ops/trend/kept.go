package trend

import (
	"encoding/binary"
	"math"
	"time"
)

// Kept is a Recorder's samples, in the form in which a handover passes them to the next process. That may be of another
// release, with other series.
type Kept struct {
	Last Slot `json:"last"`
	// Series has, by name, a little-endian float32 for each slot up to Last. NaN is a missing value.
	Series map[string][]byte `json:"series"`
}

var missing = float32(math.NaN())

// Keep returns the last hour's samples.
func (r *Recorder) Keep() Kept {
	last := slotAt(r.clock(time.Now()).Add(settle))
	k := Kept{Last: last, Series: map[string][]byte{}}
	for name, values := range r.Samples(last) {
		for _, v := range values {
			f := missing
			if v != nil {
				f = float32(*v)
			}
			k.Series[name] = binary.LittleEndian.AppendUint32(k.Series[name], math.Float32bits(f))
		}
	}
	return k
}

// Restore adds the samples of the previous process. Call it before Run.
func (r *Recorder) Restore(k Kept) {
	for age := maxSamples - 1; age >= 0 && k.Series != nil; age-- {
		s := sample{slot: k.Last - Slot(age)}
		for i := range all {
			raw := k.Series[all[i].name]
			if s.values[i] = missing; len(raw) >= 4*(age+1) {
				s.values[i] = math.Float32frombits(binary.LittleEndian.Uint32(raw[len(raw)-4*(age+1):]))
			}
		}
		*r.place(s.slot) = s
	}
}
