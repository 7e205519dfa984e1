package rehearser

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/ops/rehearsal"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/snapshot"
)

// forgetter has an Upgrade that reads no field.
type forgetter struct{ rooms.Base }

func (*forgetter) Upgrade(_ uint32, decode func(any) error) error { return decode(new(struct{})) }

func TestConversionThatIsInUseOnlyWarns(t *testing.T) {
	k := rooms.Kind{Name: "k", StateVersion: 2, New: func() rooms.Handler { return new(forgetter) }}
	for highest, ok := range map[uint32]bool{1: false, 2: true} {
		c, r := conversions{highest: map[string]uint32{"k": highest}}, rehearsal.Room{Lost: []string{"State.Got"}, Version: 1, Bytes: 1}
		if err := c.excuse(t.Context(), nil, k, &r); err != nil || r.OK != ok || strings.Contains(r.Warning, "State.Got") != ok {
			t.Errorf("with rooms up to version %d: %+v, %v", highest, r, err)
		}
	}
}

// sleeper hangs when it starts.
type sleeper struct{ rooms.Base }

func (*sleeper) State() any                    { return new(int) }
func (*sleeper) Start(rooms.Room, rooms.Start) { time.Sleep(time.Hour) }

func TestRoomsThatHangDoNotHoldUpARehearsal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(time.Hour)
		k, err := rooms.Kind{Name: "k", New: func() rooms.Handler { return new(sleeper) }, Durability: rooms.Journal()}.Checked()
		if err != nil {
			t.Fatal(err)
		}
		ld, began := Loader{Kinds: map[string]rooms.Kind{"k": k}}, time.Now()
		for range 100 {
			if r, err := ld.load(t.Context(), "k/a", snapshot.LoadResult{}); err != nil || !r.Broken() {
				t.Fatalf("got %+v, %v", r, err)
			}
		}
		if took := time.Since(began); took != maxHangs*startTimeout {
			t.Errorf("took %v", took)
		}
	})
}
