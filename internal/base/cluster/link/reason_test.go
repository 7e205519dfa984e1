package link

import (
	"encoding/binary"
	"testing"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/wire"
)

func TestErrorFrameCarriesAReason(t *testing.T) {
	const released = "the answer does not fit the link"
	for _, c := range []struct {
		name, text, trailer string
		want                reason.Code
	}{
		{"reworded", "other words", "\x0eanswer_dropped", reason.AnswerDropped},
		{"the text alone does not count", released, "\x00", reason.None},
		{"from a later release", released, "\x05later and more fields", "later"},
	} {
		frame := binary.BigEndian.AppendUint64(nil, 1)
		frame = binary.BigEndian.AppendUint16(frame, uint16(wire.CodeBusy))
		frame = wire.AppendStr16(binary.BigEndian.AppendUint32(frame, 0), c.text)
		got := make(chan answer, 1)
		l := &Link{calling: map[uint64]chan answer{1: got}}
		if err := l.handleError(append(frame, c.trailer...)); err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		if err := (<-got).err; reason.Of(err) != c.want || wire.CodeOf(err).Text != c.text {
			t.Errorf("%s: got %v with the reason %q, want %q", c.name, err, reason.Of(err), c.want)
		}
	}
}
