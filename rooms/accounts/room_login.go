package accounts

import (
	"github.com/limpet-games/limpet/internal/ops/signin"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// noPlayers is the route for joins of the rooms that no player enters.
var noPlayers = rooms.OnJoin(func(rooms.Handler, rooms.Room, rooms.Member, []byte) error {
	return rooms.Refuse("players cannot join this room")
})

// loginRoom decides whose a login is: the first account that claims it keeps it until its user removes or moves it, or is deleted.
type loginRoom struct {
	rooms.Base
	state struct{ User string }
}

// Its messages. The first two come from an account's room, which is named after its user.
type (
	// claimLogin takes a login that is free, or that belongs to the user From. The reply is the owner.
	claimLogin struct {
		From string `json:",omitempty"`
	}
	releaseLogin struct{}
	readOwner    struct{}
)

// loginMoved tells an account's room that the sender now names another user.
type loginMoved struct{}

// unheeded returns the route for the outcome of a message whose target may be gone, which is just as good.
func unheeded[In any]() rooms.Route {
	return rooms.OnReply(func(rooms.Handler, rooms.Room, string, In, any, error) {})
}

func loginKind() rooms.Kind {
	return rooms.Kind{
		Name: signin.LoginKind, CreatedBy: rooms.Rooms, New: func() rooms.Handler { return &loginRoom{} },
		Routes: []rooms.Route{
			noPlayers,
			rooms.Creating(rooms.OnMessage((*loginRoom).claim)), rooms.OnMessage((*loginRoom).release), rooms.OnMessage((*loginRoom).owner),
			unheeded[loginMoved](),
		},
	}
}

func (l *loginRoom) State() any { return &l.state }

func (l *loginRoom) claim(r rooms.Room, from string, in claimLogin) (string, error) {
	switch l.state.User {
	case "":
	case in.From:
		if err := rooms.Send(r, signin.Room(in.From), loginMoved{}); err != nil {
			return "", err
		}
	default:
		return l.state.User, nil
	}
	l.state.User = wire.RoomID(from).Name()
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
