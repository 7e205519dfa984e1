package engine

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

func (x *nameIndex) size() (names, rooms int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	return len(x.rooms), len(x.names)
}

// steps returns the number of steps that each room has run.
func steps(h *Host) map[wire.RoomID]uint64 {
	synctest.Wait()
	all := map[wire.RoomID]uint64{}
	for _, r := range h.table.all() {
		r.status.mu.Lock()
		all[r.id] = r.status.rev
		r.status.mu.Unlock()
	}
	return all
}

func TestExpelWakesOnlyTheUsersRooms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := startLinkedWith(t, newMemStore(), "a#1", func(*Config) {}, tallyKind())
		g := dialGateway(t, "g#1", "a#1", a.addr)
		room := func(i int) wire.RoomID { return wire.Room(tallyKind().Name, fmt.Sprint("r", i)) }
		member := wire.MemberID(0)
		join := func(i int, user string) {
			member++
			p := newPlayer(g, g.ear, room(i), wire.Handle(1+i), member)
			p.user = user
			p.attach(t, peer.WhyJoin, wire.Attach{})
		}
		expel := func(user string, want ...wire.RoomID) {
			t.Helper()
			if from, err := a.admin().Expel(t.Context(), map[string]string{user: "out"}); err != nil || !slices.Equal(from, want) {
				t.Fatalf("%s is expelled from %v, %v; want %v", user, from, err, want)
			}
		}
		const rooms = 20
		for i := range rooms {
			activate(t, a.Host, room(i), wire.ModeJoinOrCreate, 0)
			join(i, fmt.Sprint("user", i))
		}
		time.Sleep(5 * time.Second)
		before := steps(a.Host)
		expel("absent")
		expel("user3", room(3))
		for id, n := range steps(a.Host) {
			if woke := n != before[id]; woke != (id == room(3)) {
				t.Errorf("%s has run %d steps", id, n-before[id])
			}
		}

		for i := range 50 { // past members do not accumulate, and present ones stay
			join(0, fmt.Sprint("visitor", i))
			expel(fmt.Sprint("visitor", i), room(0))
		}
		if names, _ := a.table.names.size(); names > rooms+2*namesPerMember+spareNames {
			t.Errorf("the index has %d names", names)
		}
		expel("user0", room(0))

		restarted := a.table.find(room(5))
		restarted.post(event{kind: evFenced})
		<-restarted.done
		if _, n := a.table.names.size(); n != rooms-1 {
			t.Errorf("the index has %d rooms after one has ended", n)
		}
		activate(t, a.Host, room(5), wire.ModeJoin, 0)
		expel("user5", room(5))
	})
}
