// Package words is a sample game whose matches last for days. docs/guides/long-games.md explains it.
package words

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

const maxMatches = 20

var validGuild = regexp.MustCompile(`^[a-z0-9]{3,16}$`)

// Kinds returns the game's kinds. push sends a Notice to a phone.
func Kinds(push rooms.TaskFunc) []rooms.Kind {
	return []rooms.Kind{matchKind(), guildKind(), directoryKind(), table.Kind(), {
		Name: "profile", PerUser: true, Tasks: map[string]rooms.TaskFunc{"push": push},
		New: func() rooms.Handler { return &profile{Gold: 100, Matches: map[string]Summary{}} },
		Routes: []rooms.Route{
			rooms.OnRequest((*profile).claim), rooms.OnInput((*profile).setDevice),
			rooms.OnRequest((*profile).challenge), rooms.OnMessage((*profile).invite), rooms.OnFailure((*profile).notOpened),
			rooms.OnRequest((*profile).joinGuild), rooms.OnFailure((*profile).notEnrolled),
			rooms.OnRequest((*profile).deposit), rooms.OnFailure((*profile).refund),
			rooms.OnMessage((*profile).turn), rooms.OnMessage((*profile).left), rooms.OnMessage((*profile).grant),
		},
	}}
}

func profileOf(user string) string { return rooms.UserRoom("profile", user) }

type profile struct {
	rooms.Base
	Gold, Wins, Streak int
	Claimed            int                // the day of the last reward
	Matches            map[string]Summary // by room ID
	Guild              string             // a room ID
	Device             string             `share:"-"`
}

func (p *profile) State() any         { return p }
func (p *profile) Shared() rooms.View { return p }

// What players send.
type (
	Claim     struct{}
	SetDevice struct{ Token string }
	Challenge struct{ User string }
	JoinGuild struct{ Name string }
	Deposit   struct{ Gold int }
)

// What rooms send.
type (
	Open struct {
		Match string
		Users [2]string
	}
	Summary struct {
		Opponent string
		MyTurn   bool
		Deadline time.Time
	}
	Credit struct {
		User string
		Gold int
	}
	Enroll struct{ User string }
	Left   struct{} // the user's seat in the sender has ended
	Grant  struct{ Gold, Wins int }
	Notice struct{ Device, Text string }
)

func (p *profile) claim(r rooms.Room, _ rooms.Member, _ Claim) (gold int, err error) {
	today, daily := int(r.Now().Unix()/86400), table.Get(r).Daily
	if p.Claimed == today {
		return 0, rooms.Refuse("come back tomorrow")
	}
	if p.Claimed != today-1 {
		p.Streak = 0
	}
	gold = daily[min(p.Streak, len(daily)-1)]
	p.Claimed, p.Streak, p.Gold = today, p.Streak+1, p.Gold+gold
	return gold, nil
}

func (p *profile) challenge(r rooms.Room, m rooms.Member, in Challenge) (match string, err error) {
	return p.holdSlot(r, Open{fmt.Sprintf("match/%016x", r.Rand().Uint64()), [2]string{m.User(), in.User}}, profileOf(in.User))
}

func (p *profile) invite(r rooms.Room, _ string, in Open) (string, error) {
	return p.holdSlot(r, in, in.Match)
}

// holdSlot passes a challenge on: from the challenger's profile to the opponent's, and from there to the new match.
func (p *profile) holdSlot(r rooms.Room, in Open, next string) (string, error) {
	if len(p.Matches) >= maxMatches || in.Users[0] == in.Users[1] {
		return "", rooms.Refuse("a match needs two players who have fewer than twenty")
	}
	p.Matches[in.Match] = Summary{}
	return rooms.Forward[string](r, next, in)
}

func (p *profile) notOpened(_ rooms.Room, _ string, sent Open, _ error) {
	delete(p.Matches, sent.Match)
}

func (p *profile) turn(r rooms.Room, from string, in Summary) (any, error) {
	p.Matches[from] = in
	online := slices.ContainsFunc(slices.Collect(r.Members), rooms.Member.Connected)
	if in.MyTurn && !online && p.Device != "" {
		body, _ := json.Marshal(Notice{p.Device, "Your turn against " + in.Opponent})
		_ = rooms.RunTask(r, "push", body) // it logs its errors
	}
	return nil, nil
}

func (p *profile) setDevice(_ rooms.Room, _ rooms.Member, in SetDevice) error {
	if len(in.Token) > 256 {
		return rooms.Refuse("that is no token")
	}
	p.Device = in.Token
	return nil
}

// Done forgets a device that the push service no longer knows.
func (p *profile) Done(_ rooms.Room, _ rooms.Task, _ []byte, failed *rooms.TaskError) {
	if failed != nil && failed.Status == 410 {
		p.Device = ""
	}
}

func (p *profile) joinGuild(r rooms.Room, m rooms.Member, in JoinGuild) (any, error) {
	if p.Guild != "" || !validGuild.MatchString(in.Name) {
		return nil, rooms.Refuse("you cannot join that guild")
	}
	p.Guild = "guild/" + in.Name
	return rooms.Forward[any](r, p.Guild, Enroll{m.User()})
}

func (p *profile) notEnrolled(rooms.Room, string, Enroll, error) { p.Guild = "" }

func (p *profile) deposit(r rooms.Room, m rooms.Member, in Deposit) (bank int, err error) {
	if p.Guild == "" || in.Gold <= 0 || in.Gold > p.Gold {
		return 0, rooms.Refuse("not enough gold")
	}
	p.Gold -= in.Gold
	return rooms.Forward[int](r, p.Guild, Credit{m.User(), in.Gold})
}

func (p *profile) refund(_ rooms.Room, _ string, sent Credit, _ error) { p.Gold += sent.Gold }

func (p *profile) left(_ rooms.Room, from string, _ Left) (any, error) {
	delete(p.Matches, from)
	if from == p.Guild {
		p.Guild = ""
	}
	return nil, nil
}

func (p *profile) grant(_ rooms.Room, _ string, in Grant) (any, error) {
	p.Gold, p.Wins = p.Gold+in.Gold, p.Wins+in.Wins
	return nil, nil
}
