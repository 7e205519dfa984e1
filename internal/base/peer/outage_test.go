package peer

import (
	"testing"

	"github.com/limpet-games/limpet/wire"
)

func TestInputMarksWrapAround(t *testing.T) {
	for _, n := range []wire.Input{0, 65_000, 65_534, 65_535, 1 << 52} {
		for _, ahead := range []wire.Input{1, 1024, 32_767} {
			if !MarkInput(n+ahead).After(n) || MarkInput(n).After(n+ahead) {
				t.Errorf("%d does not follow %d", n+ahead, n)
			}
		}
		if MarkInput(n).After(n) || InputMark(0).After(n) {
			t.Errorf("%d is followed by itself, or by an unknown number", n)
		}
		got, err := DecodeAttach(Attach{Room: "desk/a", Sent: MarkInput(n)}.Append(nil))
		if err != nil || got.Sent != MarkInput(n) {
			t.Errorf("an attach with the mark of %d is decoded as %+v, %v", n, got, err)
		}
	}
}

func TestDisplacedIsADetach(t *testing.T) {
	w := Who{Handle: 1, Member: 2, Generation: 3}
	body := AppendDisplaced(nil, w)
	if got, err := DecodeDetach(body); err != nil || got != w {
		t.Errorf("decoded as %v, %v", got, err)
	}
	if !IsDisplaced(body) || IsDisplaced(AppendDetach(nil, w)) {
		t.Error("the two bodies are confused")
	}
	if silent := AppendSilent(nil, w); !IsSilent(silent) || !IsDisplaced(silent) || IsSilent(body) {
		t.Error("a silent client is not a special case of a displaced one")
	}
}
