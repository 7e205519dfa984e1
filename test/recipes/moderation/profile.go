package game

import (
	"time"

	"github.com/limpet-games/limpet/rooms"
)

func ProfileKind() rooms.Kind {
	return rooms.Kind{
		Name: "profile", PerUser: true, New: func() rooms.Handler { return &profile{} },
		Routes: []rooms.Route{rooms.OnMessage((*profile).maySay), rooms.OnMessage((*profile).mute)},
	}
}

type profile struct {
	rooms.Base
	Muted Muted
}

func (p *profile) State() any { return p }

type MaySay struct{ User, Text string }

func (p *profile) maySay(r rooms.Room, _ string, _ MaySay) (bool, error) {
	return !r.Now().Before(p.Muted.Until), nil
}

type Muted struct {
	By    string
	Until time.Time
}

func (p *profile) mute(_ rooms.Room, _ string, in Muted) (struct{}, error) {
	p.Muted = in
	return struct{}{}, nil
}
