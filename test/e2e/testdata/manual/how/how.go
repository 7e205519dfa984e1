// Package how has what the manual's fragments leave out.
package how

import (
	"database/sql"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

var (
	db      *sql.DB
	casters []string
)

func kinds() []rooms.Kind {
	return []rooms.Kind{QuestsKind(), {
		Name: "profile", PerUser: true,
		New: func() rooms.Handler { return &profile{state: Profile{Gold: 100, Friends: map[string]bool{}}} },
		Routes: []rooms.Route{
			rooms.OnJoin((*profile).join), rooms.OnMessage((*profile).result), rooms.OnMessage((*profile).entered),
			rooms.OnRequest((*profile).whisper), rooms.OnMessage((*profile).hear),
			rooms.OnInput((*profile).bid), rooms.OnReply((*profile).settled), rooms.OnMessage((*profile).paid),
			rooms.OnRequest((*profile).rename), rooms.OnReply((*profile).renamed),
			rooms.OnInput((*profile).addFriend), rooms.OnMessage((*profile).presence), rooms.OnFailure((*profile).told),
		},
		Tells: []any{Heard{}},
	}, {
		Name: "auction", CreatedBy: rooms.Backend,
		New: func() rooms.Handler { return &auction{} }, Routes: []rooms.Route{rooms.OnMessage((*auction).hold)},
	}, {
		Name: "name", CreatedBy: rooms.Rooms, KeepFor: rooms.ForEver,
		New: func() rooms.Handler { return &name{} }, Routes: []rooms.Route{rooms.OnMessage((*name).claim)},
	}, {
		Name: "match", TickRate: 1, UserSeats: true,
		New:    func() rooms.Handler { return &match{state: Match{Active: map[rooms.MemberID]time.Time{}}} },
		Routes: []rooms.Route{rooms.OnJoin((*match).join), rooms.OnInput((*match).move)},
	}, {
		Name: "snap", New: func() rooms.Handler { return &Snap{} }, Routes: snapRoutes,
	}}
}

type Profile struct {
	User, Name, Place string
	Gold, Wins        int
	Items             []string
	Friends           map[string]bool
}

type profile struct {
	rooms.Base
	state Profile
}

func (p *profile) State() any                                         { return &p.state }
func (p *profile) Leave(r rooms.Room, _ rooms.Member, _ rooms.Reason) { p.announce(r) }

type Paid struct{ Gold int }

func (p *profile) paid(_ rooms.Room, _ string, in Paid) (any, error) {
	p.state.Gold += in.Gold
	return nil, nil
}

type auction struct {
	rooms.Base
	state struct {
		Seller, Item string
		Best         int
		Held         rooms.ResponseID
	}
}

func (a *auction) State() any { return &a.state }

func (a *auction) Start(r rooms.Room, s rooms.Start) {
	if s.Why == rooms.Created {
		a.state.Seller, a.state.Item = "profile/cyd", r.Name()
		rooms.SetAlarm(r, "end", r.Now().Add(time.Hour))
	}
}

type name struct {
	rooms.Base
	owner string
}

func (n *name) State() any { return &n.owner }

type Quests struct{ Quest int }

type quests struct {
	rooms.Base
	state Quests
}

func (q *quests) State() any { return &q.state }

type Match struct {
	Users  []string
	Active map[rooms.MemberID]time.Time
}

type match struct {
	rooms.Base
	motto string `cbor:"-"`
	state Match
}

func (g *match) State() any { return &g.state }

type Move struct{ Wins bool }

func (g *match) move(r rooms.Room, m rooms.Member, in Move) error {
	if g.state.Active[m.ID()] = r.Now(); in.Wins {
		g.end(r, m.User())
	}
	return nil
}
