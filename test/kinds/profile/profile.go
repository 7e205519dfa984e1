// Package profile has the kinds with which tests and benchmarks export, repair and delete players' data.
package profile

import (
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// State is the state of a room, which its members see.
type State struct {
	Name    string
	Gold    int64
	Items   map[string]int
	Friends []string
	Since   time.Time
}

type profile struct {
	rooms.Base
	state State
}

func (p *profile) State() any         { return &p.state }
func (p *profile) Shared() rooms.View { return &p.state }

func (p *profile) Start(rooms.Room, rooms.Start) {
	if p.state.Gold < 0 {
		panic("negative gold")
	}
}

// Set is a command that replaces the state.
type Set struct{ State State }

func (p *profile) set(_ rooms.Room, s Set) (any, error) {
	p.state = s.State
	return nil, nil
}

func (p *profile) forget(_ rooms.Room, u rooms.UserDeleted) (any, error) {
	delete(p.state.Items, u.User)
	return nil, nil
}

func (p *profile) export(_ rooms.Room, u rooms.UserExport) (any, error) {
	if n, has := p.state.Items[u.User]; has {
		return n, nil
	}
	return nil, nil
}

// Kinds returns "profile", of which each user has a room; the checkpointed "stash"; and "scores", whose global room
// "scores/all" has an item for each user.
func Kinds() []rooms.Kind {
	build := func() rooms.Handler { return new(profile) }
	set := rooms.OnCommand((*profile).set)
	return []rooms.Kind{
		{Name: "profile", New: build, PerUser: true, Durability: rooms.Journal(), Routes: []rooms.Route{set}},
		{Name: "stash", New: build, Durability: rooms.Checkpoint(time.Second), Routes: []rooms.Route{set}},
		{Name: "scores", New: build, Names: []string{"all"}, Durability: rooms.Journal(),
			Routes: []rooms.Route{set, rooms.OnCommand((*profile).forget), rooms.OnCommand((*profile).export)}},
	}
}
