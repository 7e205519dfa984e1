package words

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

const guildSize, recentLines, keptLines, linesPerPage = 30, 20, 1000, 50

func guildKind() rooms.Kind {
	return rooms.Kind{
		Name: "guild", UserSeats: true, MaxMembers: guildSize, CreatedBy: rooms.Rooms,
		New: func() rooms.Handler { return &guild{Given: map[string]int{}} },
		Routes: []rooms.Route{
			rooms.Creating(rooms.OnMessage((*guild).enroll)), rooms.OnInput((*guild).expel),
			rooms.OnMessage((*guild).credit), rooms.OnRequest((*guild).award), rooms.OnFailure((*guild).refund),
			rooms.OnInput((*guild).say), rooms.OnRequest((*guild).history),
		},
	}
}

// guild has a seat for each player who belongs to it.
type guild struct {
	rooms.Base
	Leader string
	Bank   int
	Given  map[string]int // by user
	Said   int
	Recent []Line
	Lines  []Line `share:"-"`
}

type Line struct {
	N          int `share:"key"`
	User, Text string
	At         time.Time
}

func (g *guild) State() any         { return g }
func (g *guild) Shared() rooms.View { return g }

type (
	Award   Credit
	Expel   struct{ User string }
	Say     struct{ Text string }
	History struct{ Before int }
)

func (g *guild) enroll(r rooms.Room, _ string, in Enroll) (any, error) {
	if _, err := rooms.SeatUser(r, in.User); err != nil {
		return nil, rooms.Refuse("the guild is full")
	}
	r.SetLocked(true) // players come in only through their profiles
	g.Given[in.User] = 0
	g.rosterChanged(r)
	return nil, nil
}

func (g *guild) expel(r rooms.Room, m rooms.Member, in Expel) error {
	other := rooms.MemberOf(r, in.User)
	if m.User() != g.Leader || other == nil {
		return rooms.Refuse("you cannot expel that player")
	}
	r.Kick(other, "you were expelled")
	return nil
}

func (g *guild) Leave(r rooms.Room, m rooms.Member, _ rooms.Reason) {
	delete(g.Given, m.User())
	_ = rooms.Notify(r, profileOf(m.User()), Left{})
	g.rosterChanged(r)
}

func (g *guild) rosterChanged(r rooms.Room) {
	for m := range r.Members { // the player who has belonged longest
		g.Leader = m.User()
		break
	}
	_ = rooms.Notify(r, "guilds/all", Listing{r.Name(), r.Len()})
}

func (g *guild) credit(r rooms.Room, _ string, in Credit) (bank int, err error) {
	if rooms.MemberOf(r, in.User) == nil {
		return 0, rooms.Refuse("you are not in this guild")
	}
	g.Given[in.User] += in.Gold
	g.Bank += in.Gold
	return g.Bank, nil
}

func (g *guild) award(r rooms.Room, m rooms.Member, in Award) (any, error) {
	isCovered := in.Gold > 0 && in.Gold <= g.Bank
	if m.User() != g.Leader || rooms.MemberOf(r, in.User) == nil || !isCovered {
		return nil, rooms.Refuse("you cannot award that")
	}
	g.Bank -= in.Gold
	return rooms.Forward[any](r, profileOf(in.User), Grant{Gold: in.Gold})
}

func (g *guild) refund(_ rooms.Room, _ string, sent Grant, _ error) { g.Bank += sent.Gold }

func (g *guild) say(r rooms.Room, m rooms.Member, in Say) error {
	if in.Text == "" || len(in.Text) > 200 {
		return rooms.Refuse("you cannot say that")
	}
	g.Said++
	g.Lines = last(append(g.Lines, Line{g.Said, m.User(), in.Text, r.Now()}), keptLines)
	g.Recent = slices.Clone(last(g.Lines, recentLines))
	return nil
}

func (g *guild) history(_ rooms.Room, _ rooms.Member, in History) ([]Line, error) {
	end, _ := slices.BinarySearchFunc(g.Lines, in.Before, func(l Line, n int) int { return l.N - n })
	return last(g.Lines[:end], linesPerPage), nil
}

func last(lines []Line, n int) []Line { return lines[max(0, len(lines)-n):] }

// directoryKind lists the guilds, because lists of rooms show only those that are loaded.
func directoryKind() rooms.Kind {
	return rooms.Kind{
		Name: "guilds", Names: []string{"all"}, MaxMembers: 1000,
		New:    func() rooms.Handler { return &directory{Sizes: map[string]int{}} },
		Routes: []rooms.Route{rooms.OnMessage((*directory).list), rooms.OnRequest((*directory).search)},
	}
}

type directory struct {
	rooms.Base
	Sizes map[string]int
}

func (d *directory) State() any { return d }

type Listing struct {
	Name string
	Size int
}

type Search struct{ Prefix string }

func (d *directory) list(_ rooms.Room, _ string, in Listing) (any, error) {
	d.Sizes[in.Name] = in.Size
	if in.Size == 0 {
		delete(d.Sizes, in.Name)
	}
	return nil, nil
}

func (d *directory) search(_ rooms.Room, _ rooms.Member, in Search) (found []Listing, err error) {
	for _, name := range slices.Sorted(maps.Keys(d.Sizes)) {
		if strings.HasPrefix(name, in.Prefix) && len(found) < 20 {
			found = append(found, Listing{name, d.Sizes[name]})
		}
	}
	return found, nil
}
