package gateway

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/node/overload"
	"github.com/limpet-games/limpet/wire"
)

// FindSeats takes every room for a candidate.
func (d *fakeDirectory) FindSeats(context.Context, directory.SeatQuery) (rooms []wire.RoomID, complete bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for id := range d.places {
		rooms = append(rooms, id)
	}
	return rooms, true
}

func (p *player) joinWithKey(id byte, flags wire.JoinFlags) {
	join := wire.Join{Ref: 1, Mode: wire.ModeJoinOrCreate, Kind: room.Kind(), Name: room.Name()}
	p.sendBytes(wire.JoinKey{ID: wire.Instance{id}, Flags: flags}.Append(join.Append(nil)))
}

func TestRepeatedJoinIsTheSameMemberAtAnyGateway(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		h := startHost(t, "h#1")
		join := func(user string, id byte, flags wire.JoinFlags) peer.Attach {
			n := start(t, identifiedAs(Identity{User: user}))
			n.dir.put(h.at(room, 10))
			n.connectCurrent().joinWithKey(id, flags)
			return h.nextAttach().Attach
		}
		first, again := join("ann", 1, 0), join("ann", 1, wire.JoinRepeated)
		if again.Member != first.Member || again.Generation <= first.Generation || again.Seat != peer.SeatRepeated {
			t.Errorf("attached %+v, and then %+v", first, again)
		}
		if join("ann", 2, 0).Member == first.Member || join("bob", 1, 0).Member == first.Member {
			t.Error("another join or user has got the same member")
		}
	})
}

// stalledSearch is a directory whose hosts do not respond to a search for seats.
type stalledSearch struct{ *fakeDirectory }

func (stalledSearch) FindSeats(ctx context.Context, _ directory.SeatQuery) (rooms []wire.RoomID, complete bool) {
	<-ctx.Done()
	return nil, false
}

func TestInterruptedSearchReservesNoNewSeat(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		d := stalledSearch{newDirectory()}
		p := start(t, func(c *Config) { c.Directory, c.Limits.JoinWithin = d, 100*time.Millisecond }).connectCurrent()
		join := wire.Join{Ref: 1, Mode: wire.ModeAny, Kind: room.Kind()}
		p.sendBytes(wire.JoinKey{ID: wire.Instance{1}, Flags: wire.JoinRepeated}.Append(join.Append(nil)))
		p.nextError(wire.CodeTimeout)
		if lookups := d.requests(); len(lookups) > 0 {
			t.Errorf("the join has gone on to matchmaking: %+v", lookups)
		}
	})
}

func identifiedAs(id Identity) func(*Config) {
	return func(c *Config) {
		c.Authenticate = func(context.Context, []byte) (Identity, error) { return id, nil }
	}
}

func TestBarredJoinGetsOnlyItsOwnSeat(t *testing.T) {
	for code, bar := range map[wire.Code]func(*Config){
		wire.CodeFull: func(c *Config) {
			c.Gate = overload.NewGate()
			for i := range c.Gate.Status().Capacity {
				c.Gate.Enter(overload.User(fmt.Sprint(i)), overload.Anybody)
			}
		},
		wire.CodeMaintenance: func(c *Config) {
			c.Closed = func(string) *wire.Error { return wire.Refuse(wire.CodeMaintenance, "later") }
		},
		wire.CodeUnauthorized: identifiedAs(Identity{User: "ann", Rooms: []string{string(room)}, Until: time.Unix(1, 0)}),
	} {
		t.Run(code.String(), func(t *testing.T) {
			protocolTest(t, func(t testing.TB) {
				n, h := start(t, identifiedAs(Identity{User: "ann"}), bar), startHost(t, "h#1")
				n.dir.put(h.at(room, 10))
				p := n.connectCurrent()
				attempt := func() attachment {
					p.joinWithKey(1, wire.JoinRepeated|wire.JoinReclaim)
					a := h.nextAttach()
					if expired := code == wire.CodeUnauthorized; !a.Seat.Has(peer.SeatExisting) || a.Seat.Has(peer.SeatReclaim) == expired {
						t.Errorf("attached with the flags %b", a.Seat)
					}
					return a
				}
				attempt().refuse(wire.Refuse(wire.CodeBadRequest, "attach is out of range")) // as a host of 0.11.0 does
				p.nextError(code)
				attempt().accept(2, 10, wire.HowJoined, 0)
				p.nextJoined()
				for _, q := range n.dir.requests() {
					if q.Mode != wire.ModeJoin {
						t.Errorf("the lookup %+v may create a room", q)
					}
				}
			})
		})
	}
}
