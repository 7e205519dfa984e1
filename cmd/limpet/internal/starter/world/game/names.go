package game

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/leaderboard"
)

// Each display name has a room that remembers its owner. A room handles one message at a time, so of two players who
// want a name, exactly one gets it. The first claim creates the room, and giving up the name closes it.

const minName, maxName = 3, 20

// validName allows only ASCII, because other scripts have letters that look the same.
var validName = regexp.MustCompile(`^[A-Za-z0-9]+( [A-Za-z0-9]+)*$`)

func nameKind() rooms.Kind {
	return rooms.Kind{
		Name:       "name",
		New:        func() rooms.Handler { return new(nameRoom) },
		CreatedBy:  rooms.Rooms,
		KeepFor:    rooms.ForEver,
		EmptyAfter: time.Second,
		Routes: []rooms.Route{
			rooms.OnJoin((*nameRoom).join), rooms.Creating(rooms.OnMessage((*nameRoom).claim)), rooms.OnMessage((*nameRoom).release),
		},
		Constants: map[string]any{"minName": minName, "maxName": maxName},
	}
}

// roomOfName returns the ID of a name's room. Names that differ only in case or spaces have the same.
func roomOfName(name string) string {
	return "name/" + strings.ToLower(strings.ReplaceAll(name, " ", ""))
}

type (
	// SetName is a request to change the player's name.
	SetName struct {
		Name string `json:"name"`
	}
	// Claim is the message with which a profile takes a name.
	Claim struct {
		Name   string
		Chosen bool // by the player, and not made up by the game or set by an operator
	}
	// Release is the message with which it gives one up.
	Release struct{}
	// Renamed tells a place the new name of a member.
	Renamed struct {
		Member rooms.MemberID
		Name   string
	}
)

type nameRoom struct {
	rooms.Base
	state struct{ Owner string } // the ID of a profile
}

func (n *nameRoom) State() any { return &n.state }

func (*nameRoom) join(rooms.Room, rooms.Member, struct{}) error {
	return rooms.Refuse("not for players")
}

func (n *nameRoom) claim(_ rooms.Room, from string, _ Claim) (any, error) {
	if n.state.Owner != "" && n.state.Owner != from {
		return nil, rooms.Refuse("that name is taken")
	}
	n.state.Owner = from
	return nil, nil
}

func (n *nameRoom) release(r rooms.Room, from string, _ Release) (any, error) {
	if n.state.Owner != from {
		return nil, rooms.Refuse("that is not your name")
	}
	r.Close("the name is free")
	return nil, nil
}

func isValid(name string) bool {
	return len(name) >= minName && len(name) <= maxName && validName.MatchString(name)
}

func (p *profile) setName(r rooms.Room, _ rooms.Member, in SetName) (any, error) {
	name := strings.Join(strings.Fields(in.Name), " ")
	switch {
	case !isValid(name):
		return nil, rooms.Refuse(fmt.Sprintf("a name has %d to %d characters: A to Z, digits and spaces", minName, maxName))
	case p.state.Claiming != "":
		return nil, rooms.Refuse("your name is being changed")
	}
	p.state.Claiming = name
	return rooms.Forward[any](r, roomOfName(name), Claim{name, true})
}

// claimEditedName claims a name that an operator has set like any other, so that all learn of it.
func (p *profile) claimEditedName(r rooms.Room) {
	s := &p.state
	if s.Claimed == "" || s.Claimed == s.Card.Name || s.Claiming != "" {
		return
	}
	if !isValid(s.Card.Name) || p.claim(r, Claim{Name: s.Card.Name}) != nil {
		r.Log().Warn("the edited name cannot be claimed", "name", s.Card.Name)
		s.Card.Name = s.Claimed
	}
}

func (p *profile) claim(r rooms.Room, c Claim) error {
	err := rooms.Send(r, roomOfName(c.Name), c)
	if err == nil {
		p.state.Claiming = c.Name
	}
	return err
}

// claimed takes the new name and releases the old one. If a made-up or edited name is taken, it tries one with a number.
func (p *profile) claimed(r rooms.Room, room string, c Claim, _ any, err error) {
	s := &p.state
	if c.Name != s.Claiming { // the user has been deleted
		return
	}
	if s.Claiming = ""; err == nil {
		if s.Claimed != "" && roomOfName(s.Claimed) != room {
			notify(r, roomOfName(s.Claimed), Release{})
		}
		s.Card.Name, s.Claimed = c.Name, c.Name
		send(r, ranks.Shard(s.Card.User), leaderboard.Rename{User: s.Card.User, Name: c.Name})
		p.showName(r)
	}
	if err != nil && !c.Chosen {
		if err := p.claim(r, Claim{Name: fmt.Sprint(s.Card.Name, " ", r.Rand().IntN(100_000))}); err != nil {
			r.Log().Warn("name was not claimed", "err", err)
		}
	}
}

// showName updates the name in the place where the user plays.
func (p *profile) showName(r rooms.Room) {
	if s := &p.state; s.Card.Place != "" {
		notify(r, s.Card.Place, Renamed{s.Member, s.Card.Name})
	}
}

func (f *field) rename(_ rooms.Room, _ string, in Renamed) (any, error) {
	if w := f.state.Walkers[in.Member]; w != nil {
		w.Card.Name = in.Name
	}
	return nil, nil
}

// deleted frees the user's name, and the one that it may be about to get, before the profile is erased.
func (p *profile) deleted(r rooms.Room, _ rooms.UserDeleted) (any, error) {
	for _, name := range []string{p.state.Claimed, p.state.Claiming} {
		if name == "" {
			continue
		}
		if err := rooms.Notify(r, roomOfName(name), Release{}); err != nil {
			return nil, err // the deletion tries again
		}
	}
	p.state.Claiming = ""
	return nil, nil
}
