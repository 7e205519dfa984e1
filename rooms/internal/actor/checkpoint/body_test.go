package checkpoint

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/save/codec"
)

func TestEditsKeepTheKeysOfOtherBuilds(t *testing.T) {
	body, err := Reopen(MustEncode(map[int]any{0: BaseFormat, closedKey: true, 999: "later"}), nil, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	var fields map[int]any
	if err := codec.Decoding.Unmarshal(body, &fields); err != nil || fields[999] != "later" {
		t.Errorf("the body has %v, error %v", fields, err)
	}
	if b, err := Decode(body); err != nil || b.Closed || !b.Stopped {
		t.Errorf("the reopened room is %+v, error %v", b, err)
	}
	if _, err := Decode(MustEncode(map[int]any{0: LatestFormat + 1})); err == nil {
		t.Error("a later format is accepted")
	}
}
