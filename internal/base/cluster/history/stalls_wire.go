package history

import (
	"encoding/binary"
	"math"
	"time"
)

// CallStalls is the link call with which a gateway measures its link to a host. The response is that of AppendEnds, so
// that the link is not blamed for the host.
const CallStalls uint8 = 0x65

// AppendEnds appends u32 ms since the last pause | u32 ms since the last stall.
func (s *Stalls) AppendEnds(b []byte, now time.Time) []byte {
	pause, stall := s.Ends(now)
	for _, end := range [...]time.Time{pause, stall} {
		b = binary.BigEndian.AppendUint32(b, uint32(min(max(0, now.Sub(end).Milliseconds()), math.MaxUint32)))
	}
	return b
}

// DecodeEnds converts the result of AppendEnds, which has arrived now, to this process's clock.
func DecodeEnds(b []byte, now time.Time) (pause, stall time.Time, ok bool) {
	if len(b) < 8 {
		return pause, stall, false
	}
	ago := func(b []byte) time.Time {
		return now.Add(-time.Duration(binary.BigEndian.Uint32(b)) * time.Millisecond)
	}
	return ago(b), ago(b[4:]), true
}
