package lifetime

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/actor/parttest"
)

type world struct{ rooms.Base }

func (world) Tick(rooms.Room, time.Duration) {}

func TestLastingRoomKeepsItsEndAcrossARestore(t *testing.T) {
	open := func() (*parttest.Bed, *Part) {
		b := parttest.New(t, rooms.Kind{EmptyAfter: time.Hour}, world{})
		return b, new(New(b.Env, b.Members))
	}
	_, p := open()
	p.Used()
	b, next := open()
	parttest.Copy(t, p, next)
	if n := next.Needs(); !n.Has(part.Due) || next.Next().Sub(parttest.Start) != time.Hour-lastStay {
		t.Fatalf("it needs %+v until %v", n, next.Next())
	}
	b.Pass(time.Hour)
	next.Flush()
	if next.Lasting() {
		t.Error("it lasts beyond its EmptyAfter")
	}
}
