package accounts

import (
	"github.com/limpet-games/limpet/internal/ops/signin"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// closedRoom is the base of rooms that no player enters.
type closedRoom struct{ rooms.Base }

func (closedRoom) Join(rooms.Room, rooms.Member, []byte) error {
	return rooms.Refuse("players cannot join this room")
}

// loginRoom decides whose a login is: the first account that claims it keeps it until its user removes it or is deleted.
type loginRoom struct {
	closedRoom
	state struct{ User string }
}

// Its messages. The first two come from an account's room, which is named after its user.
type (
	claimLogin   struct{} // the reply is the owner
	releaseLogin struct{}
	readOwner    struct{}
)

func loginKind() rooms.Kind {
	return rooms.Kind{
		Name: signin.LoginKind, CreatedBy: rooms.Rooms, New: func() rooms.Handler { return &loginRoom{} },
		Routes: []rooms.Route{
			rooms.OnMessage((*loginRoom).claim), rooms.OnMessage((*loginRoom).release), rooms.OnMessage((*loginRoom).owner),
		},
	}
}

func (l *loginRoom) State() any { return &l.state }

func (l *loginRoom) claim(_ rooms.Room, from string, _ claimLogin) (string, error) {
	if l.state.User == "" {
		l.state.User = wire.RoomID(from).Name()
	}
	return l.state.User, nil
}

func (l *loginRoom) release(r rooms.Room, from string, _ releaseLogin) (any, error) {
	if l.state.User == "" || l.state.User == wire.RoomID(from).Name() {
		l.state.User = ""
		r.Close("the login is free again")
	}
	return nil, nil
}

func (l *loginRoom) owner(rooms.Room, string, readOwner) (string, error) { return l.state.User, nil }
