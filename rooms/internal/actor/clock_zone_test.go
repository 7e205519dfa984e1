package actor

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

func TestNowIsInUTC(t *testing.T) {
	var got time.Time
	kind, err := rooms.Kind{Name: "hoard", New: func() rooms.Handler {
		return &hoarder[int]{start: func(r rooms.Room) { got = r.Now() }}
	}}.Checked()
	if err != nil {
		t.Fatal(err)
	}
	now := time.Unix(1e9, 0).In(time.FixedZone("east", 14*3600))
	if _, err := New(Config{Kind: &kind, Room: "hoard/one", Incarnation: 1, Epoch: 1}, now); err != nil {
		t.Fatal(err)
	}
	if !got.Equal(now) || got.Location() != time.UTC {
		t.Errorf("Now is %s, want %s", got, now.UTC())
	}
}
