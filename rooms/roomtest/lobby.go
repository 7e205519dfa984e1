package roomtest

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/limpet-games/limpet/internal/base/roomcode"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/creator"
	"github.com/limpet-games/limpet/wire"
)

// CreateAs creates a room with a player's settings, and adds that player with the
// given join data; see [rooms.OnCreate]. room is a kind's name, or KIND/NAME. Both
// values are encoded as for [Room.Join]. The error is the one that the client would
// receive, and then no room remains.
func (w *World) CreateAs(user, room string, settings, data any) (*Player, error) {
	w.t.Helper()
	id, named := wire.RoomID(room), strings.Contains(room, "/")
	if w.kinds[room].Codes {
		id = w.newCode(room)
	} else if !named {
		id = w.newID(room)
	}
	create := &creation{
		Request: creator.Request{By: creator.Player, Settings: payload(w.t, settings), Named: named},
		creator: actor.Creator{Member: wire.MemberID(w.players + 1), Player: user},
	}
	if n := len(create.Settings); n > wire.MaxPayload {
		return nil, wire.Refuse(wire.CodeTooBig, fmt.Sprintf("settings of %d bytes: want at most %d", n, wire.MaxPayload))
	}
	if last := w.byID[id]; last != nil && !last.ended() {
		return nil, wire.Refuse(wire.CodeRoomExists, "room exists")
	}
	if e := w.makers[id.Kind()].Check(create.Request); e != nil && w.kinds[id.Kind()].New != nil {
		return nil, e
	}
	return w.enter(id, create, user, data, nil)
}

// MaxMembers returns the room's number of seats; see [rooms.SetMaxMembers].
func (rt *Room) MaxMembers() int { return rt.actor.Seating().MaxMembers() }

// quickPlay adds a player to the oldest open room of a kind that accepts it, or to a
// new room.
func (w *World) quickPlay(kind string, user string, data, claims any) (*Player, error) {
	w.t.Helper()
	var refusal error
	for _, rt := range w.Rooms(kind) {
		if rt.unloaded || !rt.Open() {
			continue
		}
		p, err := rt.TryJoinWith(user, data, claims)
		if err == nil {
			return p, nil
		}
		if code := wire.CodeOf(err).Code; code != wire.CodeRefused && code != wire.CodeKicked {
			return nil, err
		}
		refusal = err
	}
	create := &creation{Request: creator.Request{By: creator.QuickPlay}}
	if refusal != nil && w.makers[kind].Check(create.Request) != nil {
		return nil, refusal
	}
	return w.enter(w.newID(kind), create, user, data, claims)
}

// newCode is like newID, for a private room of a kind with codes.
func (w *World) newCode(kind string) wire.RoomID {
	for n := 1; ; n++ {
		if id := wire.Room(kind, roomcode.Of(fmt.Append(nil, kind, n))); w.byID[id] == nil {
			return id
		}
	}
}

// newID returns an ID that no room has.
func (w *World) newID(kind string) wire.RoomID {
	for n := 1; ; n++ {
		if id := wire.Room(kind, strconv.Itoa(n)); w.byID[id] == nil {
			return id
		}
	}
}
