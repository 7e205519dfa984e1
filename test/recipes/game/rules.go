package game

import "github.com/limpet-games/limpet/rooms"

// Rules has whatever a deploy may change, and a running match must keep.
type Rules struct{ WinningScore int }

var currentRules = Rules{WinningScore: 10}

func RallyKind() rooms.Kind {
	return rooms.Kind{
		Name:   "rally",
		New:    func() rooms.Handler { return &rally{Rules: currentRules} },
		Routes: []rooms.Route{rooms.OnInput((*rally).score)},
	}
}

type rally struct {
	rooms.Base
	Rules Rules
	Score int
	Won   bool
}

func (g *rally) State() any { return g }

type Score struct{}

func (g *rally) score(r rooms.Room, m rooms.Member, _ Score) error {
	g.Score++
	g.Won = g.Score >= g.Rules.WinningScore // not currentRules
	return nil
}
