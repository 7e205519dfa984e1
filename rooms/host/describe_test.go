package host

import (
	"io"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/rooms"
)

// TestWrongDataIsRefusedAtStart: what can't pass between a room and its clients is named, with the way out.
func TestWrongDataIsRefusedAtStart(t *testing.T) {
	type move struct{ Done chan int }
	kind := sharing("cards", nil)
	if status := Command([]string{"describe"}, io.Discard, io.Discard, rooms.Kind{Name: "still", New: func() rooms.Handler { return &still{} }}); status != 0 {
		t.Error("a kind without ticks is refused")
	}
	for want, k := range map[string]rooms.Kind{
		`kind cards: Shared: table.Owner is an interface, which cannot be shared: use a concrete type, or tag it share:"-"`: sharing("cards", &table{}),
		`kind cards: TickRate is 5, but handler *host.still has no method Tick(rooms.Room, time.Duration)`:                  {Name: "cards", New: func() rooms.Handler { return &still{} }, TickRate: 5},
		`kind cards: Routes: host.move.Done is a channel, which JSON cannot encode: change its type, or tag it json:"-"`: {Name: "cards", New: kind.New, Routes: []rooms.Route{
			rooms.OnInput(func(rooms.Handler, rooms.Room, rooms.Member, move) error { return nil })}},
		`kind cards: constant "move": json: unsupported type: chan int`: {Name: "cards", New: kind.New, Constants: map[string]any{"move": move{}}},
	} {
		if _, _, err := announced([]rooms.Kind{k}); err == nil || err.Error() != want {
			t.Errorf("got  %v\nwant %s", err, want)
		}
		var out, errOut strings.Builder
		if status := Command([]string{"describe"}, &out, &errOut, k); status == 0 || !strings.HasSuffix(errOut.String(), want+"\n") {
			t.Errorf("describes itself with status %d and %s\nwant %s", status, errOut.String(), want)
		}
	}
}

// A kind whose New panics has always started, and fails when a room does.
func TestPanicInNewIsLeftToRooms(t *testing.T) {
	k := rooms.Kind{Name: "cards", New: func() rooms.Handler { panic("not yet") }}
	if _, _, err := announced([]rooms.Kind{k}); err != nil {
		t.Error(err)
	}
	if _, err := describeKinds(map[string]rooms.Kind{"cards": k}); err != nil {
		t.Error(err)
	}
}

type table struct{ Owner any }

// still has no more than a handler must.
type still struct{}

func (*still) Leave(rooms.Room, rooms.Member, rooms.Reason) {}
