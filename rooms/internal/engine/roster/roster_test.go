package roster

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/parttest"
	"github.com/limpet-games/limpet/wire"
)

// room has the members 1 to n.
type room struct {
	Room
	t *testing.T
	n int
}

func (r *room) Roster() *member.Roster {
	b := parttest.New(r.t, rooms.Kind{}, rooms.Base{})
	for i := range r.n {
		b.Join(wire.MemberID(i+1), "")
	}
	return b.Members
}

var nowhere = Recorder{Log: new(zerolog.Nop())}

func TestLargeRoomIsPublishedOncePerSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r Roster
		for _, n := range []int{1, largeList + 1, largeList + 2} {
			r.Publish(&room{t: t, n: n}, nowhere)
		}
		due := r.Next(largeList + 2)
		if got := r.Members(); len(got) != largeList+1 || IsCurrent(got) || time.Until(due) != largeInterval {
			t.Errorf("%d members are published, and the next list is due in %v", len(got), time.Until(due))
		}
		time.Sleep(largeInterval)
		r.Publish(&room{t: t, n: largeList + 2}, nowhere)
		if !r.Has(largeList+2) || r.IsBehind(largeList+2) || !r.Next(largeList+2).IsZero() {
			t.Error("the deferred list is not published")
		}
	})
}

func TestSleepingRoomHoldsNoList(t *testing.T) {
	var r Roster
	two := &room{t: t, n: 2}
	r.Publish(two, nowhere)
	r.Sleep(two)
	if r.list.members != nil || len(r.Members()) != 2 {
		t.Errorf("asleep, it holds %v and shows %v", r.list.members, r.Members())
	}
	r.Wake()
	two.n++
	if len(r.Members()) != 2 {
		t.Error("readers look at a room that runs")
	}
}

// hall admits everybody.
type hall struct{}

func (hall) Join(rooms.Room, rooms.Member, []byte) error  { return nil }
func (hall) Leave(rooms.Room, rooms.Member, rooms.Reason) {}

// port discards its output.
type port struct{}

func (port) Send(peer.Kind, []byte, []byte)      {}
func (port) SendAhead(peer.Kind, []byte, []byte) {}
func (port) Handle() wire.Handle                 { return 1 }

func TestLostGatewayIsRecordedOnce(t *testing.T) {
	k, err := rooms.Kind{
		Name: "hall", New: func() rooms.Handler { return hall{} }, Durability: rooms.None(), Routes: []rooms.Route{rooms.OnJoin(hall.Join)},
	}.Checked()
	if err != nil {
		t.Fatal(err)
	}
	room, err := actor.New(actor.Config{Kind: &k, Room: "hall/one", Incarnation: 1, Epoch: 1}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	var r Roster
	var log strings.Builder
	join := func(id wire.MemberID) {
		room.Attach(time.Now(), port{}, peer.Attach{Handle: 1, Room: "hall/one", Why: peer.WhyJoin, Member: id, Generation: 1})
		r.Publish(room, Recorder{Log: new(zerolog.New(&log)), Grace: time.Minute})
	}
	join(1)
	r.LostGateway([]wire.MemberID{1}, "g1 crashed")
	join(2)
	join(3)
	if n := strings.Count(log.String(), "g1 crashed; the seat is held for 1m0s"); n != 1 {
		t.Errorf("recorded %d times:\n%s", n, &log)
	}
}
