//go:build !race

package manage

import (
	"errors"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// The race detector would add allocations of its own.

// blankCanvas takes little space in a store. Its JSON has 70 MB, and would take about 1 GB as a document.
type blankCanvas struct {
	rooms.Base
	Cells   []struct{ Red, Green, Blue, Alpha, Owner, Layer uint8 }
	Strokes int
}

func (c *blankCanvas) State() any { return c }

func (c *blankCanvas) Start(rooms.Room, rooms.Start) {
	const cells = 1_200_000
	c.Cells = slices.Grow(c.Cells[:0], cells)[:cells]
}

func TestLargeStateIsRefusedBeforeItIsConverted(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(1 << 30))
	synctest.Test(t, func(t *testing.T) {
		const room = "canvas/blank"
		h := start(t, rooms.Kind{Name: "canvas", EmptyAfter: time.Hour, New: func() rooms.Handler { return new(blankCanvas) }})
		activate(t, h, room, wire.ModeCreate, 0)
		time.Sleep(10 * time.Second) // until it is saved
		export := func(o api.ExportOrder) func() error {
			return func() error {
				o.Room = room
				_, err := h.Export(t.Context(), o)
				return err
			}
		}
		for name, c := range map[string]struct {
			do   func() error
			want string
		}{
			"saved": {func() error {
				d, err := h.SavedRoom(t.Context(), api.RoomOrder{Room: room})
				return errors.Join(err, errors.New(d.Error))
			}, reason.TextTooLargeToShow},
			"console":       {export(api.ExportOrder{From: api.FromStore, WithOrder: true}), reason.TextTooLargeToShow},
			"export":        {export(api.ExportOrder{}), "one field at a time"},
			"stored export": {export(api.ExportOrder{From: api.FromStore}), "one field at a time"},
			"small field":   {export(api.ExportOrder{Field: "Strokes"}), ""},
			"edit": {func() error {
				_, err := h.Import(t.Context(), api.ImportOrder{Room: room, Field: "Strokes", State: []byte("1"), DryRun: true})
				return err
			}, "too large to search or edit"},
		} {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			err := c.do()
			runtime.ReadMemStats(&after)
			if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: got %v, want %q", name, err, c.want)
			}
			if mib := (after.TotalAlloc - before.TotalAlloc) >> 20; mib > 200 { // the checkpoint has 50 MiB
				t.Errorf("%s has allocated %d MiB", name, mib)
			}
		}
	})
}
