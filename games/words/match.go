package words

import (
	"strings"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

const rackSize, turnsPerMatch = 7, 10

func matchKind() rooms.Kind {
	return rooms.Kind{
		Name: "match", UserSeats: true, MaxMembers: 2, CreatedBy: rooms.Rooms,
		New:    func() rooms.Handler { return &match{Rack: rooms.Own[string]{}} },
		Routes: []rooms.Route{rooms.OnMessage((*match).open), rooms.OnRequest((*match).play), rooms.OnInput((*match).nudge)},
	}
}

type match struct {
	rooms.Base
	Users    [2]string // by side; the challenger begins
	Scores   [2]int
	Words    []string
	Deadline time.Time
	Nudged   bool // in this turn
	Rack     rooms.Own[string]
	Rules    Balance // as when the match began
}

func (g *match) State() any         { return g }
func (g *match) Shared() rooms.View { return g }
func (g *match) side() int          { return len(g.Words) % 2 }

func (g *match) open(r rooms.Room, _ string, in Open) (string, error) {
	for _, user := range in.Users {
		if _, err := rooms.SeatUser(r, user); err != nil {
			return "", err
		}
	}
	g.Users, g.Rules = in.Users, table.Copy(r)
	g.beginTurn(r)
	return r.Name(), nil
}

func (g *match) beginTurn(r rooms.Room) {
	for m := range r.Members {
		for len(g.Rack[m.ID()]) < rackSize {
			g.Rack[m.ID()] += string(rune('a' + r.Rand().IntN(26)))
		}
	}
	g.Deadline, g.Nudged = r.Now().Add(time.Duration(g.Rules.TurnHours)*time.Hour), false
	_ = rooms.SetAlarm(r, "turn", g.Deadline) // it logs its errors
	g.announce(r)
}

func (g *match) announce(r rooms.Room) {
	for side, user := range g.Users {
		_ = rooms.Notify(r, profileOf(user), Summary{g.Users[1-side], side == g.side(), g.Deadline})
	}
}

type Play struct{ Word string } // letters of the rack, or none to pass

func (g *match) play(r rooms.Room, m rooms.Member, in Play) (points int, err error) {
	side, rack := g.side(), g.Rack[m.ID()]
	if m.User() != g.Users[side] {
		return 0, rooms.Refuse("it is not your turn")
	}
	for letter := range strings.SplitSeq(in.Word, "") {
		if !strings.Contains(rack, letter) {
			return 0, rooms.Refuse("you lack a letter")
		}
		rack, points = strings.Replace(rack, letter, "", 1), points+max(1, g.Rules.Letters[letter])
	}
	g.Rack[m.ID()], g.Words = rack, append(g.Words, in.Word)
	g.Scores[side] += points
	switch {
	case len(g.Words) < turnsPerMatch:
		g.beginTurn(r)
	case g.Scores[0] > g.Scores[1]:
		g.end(r, g.Users[0])
	default:
		g.end(r, g.Users[1])
	}
	return points, nil
}

type Nudge struct{} // repeats the notice of this turn

func (g *match) nudge(r rooms.Room, _ rooms.Member, _ Nudge) error {
	if g.Nudged {
		return rooms.Refuse("one nudge is enough")
	}
	g.Nudged = true
	g.announce(r)
	return nil
}

func (g *match) Timer(r rooms.Room, _ string) { g.end(r, g.Users[1-g.side()]) }

// Leave is called for both players when the match closes. Whoever leaves before that has resigned.
func (g *match) Leave(r rooms.Room, m rooms.Member, why rooms.Reason) {
	_ = rooms.Notify(r, profileOf(m.User()), Left{})
	for other := range r.Members {
		if why != rooms.Closed && other != m {
			g.end(r, other.User())
		}
	}
}

func (g *match) end(r rooms.Room, winner string) {
	_ = rooms.Send(r, profileOf(winner), Grant{Gold: g.Rules.WinGold, Wins: 1})
	r.Close("the match is over")
}
