package roomtest_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

const nearLimit = "on its way to the size limit"

func wantSizeWarnings(t *testing.T, name string, got *recorded, want int) {
	t.Helper()
	if got.failure != "" || strings.Count(got.log, nearLimit) != want || strings.Count(got.log, "warning:") != want {
		t.Errorf("%s: want %d warnings of the size, and no failure; got %q and the log:\n%s", name, want, got.failure, got.log)
	}
}

// holder is a room that only has a state.
type holder struct {
	rooms.Base
	state any
}

func (h *holder) State() any { return h.state }

func TestEmptyStateThatCanOutgrowTheLimitIsAWarning(t *testing.T) {
	t.Setenv("LIMPET_CHECKPOINT_BYTES", "8388608")
	const pixels = 1000 * 1000
	type canvas struct {
		Colors []byte
		Owners []uint32
		cache  []int64 `cbor:"-"`
	}
	for name, c := range map[string]struct {
		state      canvas
		durability rooms.Durability
		want       int
	}{
		"colors and owners": {canvas{Colors: make([]byte, pixels), Owners: make([]uint32, pixels)}, everySecond, 1},
		"only colors":       {canvas{Colors: make([]byte, pixels), cache: make([]int64, pixels)}, everySecond, 0},
		"never saved":       {canvas{Colors: make([]byte, pixels), Owners: make([]uint32, pixels)}, rooms.None(), 0},
	} {
		kind := rooms.Kind{Name: "canvas", Durability: c.durability, New: func() rooms.Handler {
			return &holder{state: &canvas{slices.Clone(c.state.Colors), slices.Clone(c.state.Owners), c.state.cache}}
		}}
		wantSizeWarnings(t, name, record(t, func(t roomtest.T) { roomtest.New(t, kind).Join("ann", nil) }), c.want)
	}
}

type (
	Dab struct {
		At    struct{ X, Y int }
		Color uint8
	}
	Pixel struct {
		Color uint8
		Owner rooms.MemberID
	}
)

// sparseCanvas has only the pixels that were painted.
type sparseCanvas struct {
	rooms.Base
	side, most int `cbor:"-"`
	state      struct{ Pixels map[int]Pixel }
}

func (c *sparseCanvas) State() any { return &c.state }

func (c *sparseCanvas) dab(_ rooms.Room, m rooms.Member, d Dab) error {
	if x, y := d.At.X, d.At.Y; min(x, y) < 0 || max(x, y) >= c.side || len(c.state.Pixels) >= c.most {
		return rooms.Refuse("no place")
	}
	if c.state.Pixels == nil {
		c.state.Pixels = map[int]Pixel{}
	}
	c.state.Pixels[d.At.Y*c.side+d.At.X] = Pixel{d.Color, m.ID()}
	return nil
}

func TestFuzzWarnsOfAMapThatDifferentInputsFill(t *testing.T) {
	t.Setenv("LIMPET_CHECKPOINT_BYTES", "1048576")
	for name, c := range map[string]struct {
		side, most int
		ignore     map[string]string
		want       int
	}{
		"large":   {1000, 1 << 30, nil, 1},
		"small":   {50, 1 << 30, nil, 0},
		"capped":  {1000, 5000, nil, 0},
		"ignored": {1000, 1 << 30, map[string]string{"size canvas": "it is wiped every hour"}, 0},
	} {
		kind := rooms.Kind{
			Name: "canvas", Routes: []rooms.Route{rooms.OnInput((*sparseCanvas).dab)},
			New: func() rooms.Handler { return &sparseCanvas{side: c.side, most: c.most} },
		}
		wantSizeWarnings(t, name, fuzzAfter(t, "", roomtest.Game{Kinds: []rooms.Kind{kind}, Ignore: c.ignore}), c.want)
	}
}
