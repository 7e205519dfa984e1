// Package matchmaking provides a skill-based matchmaking queue, as a kind of
// room. Players join the queue, or are transferred to it, and it transfers them
// to a match:
//
//	host.Main(arena.Kind(), matchmaking.Kind(matchmaking.Config{
//		Name: "ranked", Match: "arena", Teams: 2, TeamSize: 5, Ticket: ticket,
//	}))
//
// Each second, the queue builds matches around the players who have waited
// longest, from the nearest ratings. Parties stay on one team, and teams are
// balanced. A player keeps its place through reconnects and crashes, is not
// matched while it is disconnected, and cancels by leaving the room.
//
// The package uses only the public API of package rooms. See
// docs/guides/matchmaking-queue.md.
package matchmaking

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/base/matching"
	"github.com/limpet-games/limpet/rooms"
)

// Config describes a queue. A zero field selects the default.
type Config struct {
	Name  string // the queue's kind; each of its rooms is a separate queue
	Match string // the kind of the matches, which must accept a [Match] as its settings

	Teams    int // default 2
	TeamSize int // 1 to 64; default 1. A match has at most 256 players.

	// A match is built around one player, from ratings that differ from its own by
	// Window (default 100), plus Widen (default 10) for each second that it has
	// waited, up to MaxWindow (default: no limit).
	Window, Widen, MaxWindow int
	// BotsAfter is how long a player waits for a full match. After that, the match
	// starts with the players in the window, and bots. The default is never.
	BotsAfter time.Duration
	// PartyWait is how long an incomplete party waits after one of its players has
	// joined or left. Those who are there then play without the others. The default
	// is one minute.
	PartyWait time.Duration

	// Ticket returns a player's rating and party. It runs outside the room, like the
	// admit function of [rooms.OnAdmit], and an error rejects the player. If it is nil,
	// all players have the rating 0 and no party.
	Ticket func(ctx context.Context, a rooms.Applicant) (Ticket, error)
}

// Ticket is what the queue knows about a player.
type Ticket struct {
	Rating int // -1,000,000,000 to 1,000,000,000
	// Players with the same Party, at most 64 bytes, play on one team, with their
	// mean rating. They wait until PartySize of them are in the queue; see
	// [Config.PartyWait]. Anyone who has the ID can take a seat in the party, so make
	// it unguessable.
	Party     string
	PartySize int
	// Data is the game's own, such as a name or a chosen character, and reaches the
	// match in the player's [Seat]. Its JSON may have 512 bytes, or 32 KiB divided
	// among the players of a match if that is less.
	Data any `json:",omitempty"`
}

// Match holds the settings of a new match; see [rooms.OnConfigure].
type Match struct {
	Queue  string // the queue's room ID, for [Backfill]
	Rating int    // mean of the players
	Bots   []int  // for each team, the number of seats that no player takes
}

// Seat is the join data of a player in a match; see [rooms.OnJoin]. Trust it only if
// [rooms.LedFrom] is [Match.Queue]. To receive Data with its type, embed Seat:
//
//	type seat struct {
//		matchmaking.Seat
//		Data Loadout
//	}
type Seat struct {
	Team   int // from 0
	Rating int
	Party  string `json:",omitempty"`                      // of its ticket
	Data   any    `json:",omitempty" limpet:"placeholder"` // of its ticket
}

// Backfill is a message with which a running match asks its queue for more
// players; send it with [rooms.Send]. Each message adds to earlier ones. The
// seats are offered for two minutes, before any new match. A player whom the match
// refuses keeps its place in the queue, and the seat is offered to others. The
// request ends with the fifth refusal, or if the match is full, locked or closed.
type Backfill struct {
	Team   int
	Seats  int // 1 to Config.TeamSize
	Rating int // that the players should have; the window widens as for a player
}

const (
	maxPlayers    = 256 // per match
	maxTickets    = 5000
	maxPartyBytes = 64

	maxDataBytes      = 512
	maxMatchDataBytes = 32 << 10 // about half of what a transfer carries
)

// Kind returns the kind of a queue. It is journaled and holds 5,000 players per
// room; the caller may change fields such as Grace and CreatedBy. Kind panics if
// c is invalid.
//
// For 10,000 players, set MaxMembers. Their checkpoint takes less than 2 MiB,
// unless they have large claims or ticket data. "limpet query"
// shows a queue's num.longest_wait_seconds and num.vacancies.
//
// Each place in the queue leads to at most one match. If a user joins from a
// second tab, that tab takes the place over. Anonymous players get a place for
// each tab.
//
// The teams' total ratings are as close as possible. With more than twelve tickets
// or two teams, the result is an approximation.
//
// If a new match refuses a player, the whole group stays in the queue, and the
// others are matched again first. After five refusals, that player is kicked. If
// no host serves Config.Match, or its MaxMembers is too low, the queue logs an
// error for each attempt, and kicks the players after five.
func Kind(c Config) rooms.Kind {
	rules := matching.Rules{
		Teams: cmp.Or(c.Teams, 2), TeamSize: cmp.Or(c.TeamSize, 1),
		Window: cmp.Or(c.Window, 100), Widen: cmp.Or(c.Widen, 10), MaxWindow: c.MaxWindow, BotsAfter: c.BotsAfter,
	}
	partyWait := cmp.Or(c.PartyWait, time.Minute)
	if err := check(c.Match, rules, partyWait); err != nil {
		panic(fmt.Sprintf("matchmaking: queue %s: %v", c.Name, err))
	}
	join := rooms.OnJoin(func(q *queue, r rooms.Room, m rooms.Member, data []byte) error { return q.Join(r, m, data, nil) })
	if c.Ticket != nil {
		join = rooms.OnAdmit(func(ctx context.Context, a rooms.Applicant) ([]byte, error) {
			t, err := c.Ticket(ctx, a)
			if err != nil {
				return nil, err
			}
			return t.encode(rules)
		}, (*queue).Join)
	}
	return rooms.Kind{
		Name:       c.Name,
		New:        func() rooms.Handler { return newQueue(c.Match, rules, partyWait) },
		MaxMembers: maxTickets,
		KeepFor:    time.Hour, // an empty queue holds nothing
		ShareRate:  2,
		Routes:     []rooms.Route{join, rooms.OnMessage((*queue).backfill)},
	}
}

// encode returns the JSON of a valid ticket.
func (t Ticket) encode(rules matching.Rules) ([]byte, error) {
	if err := t.check(rules.TeamSize); err != nil {
		return nil, err
	}
	if t.Data != nil {
		data, err := json.Marshal(t.Data)
		if limit := min(maxDataBytes, maxMatchDataBytes/(rules.Teams*rules.TeamSize)); err == nil && len(data) > limit {
			err = fmt.Errorf("its JSON has %d bytes; the limit is %d", len(data), limit)
		}
		if err != nil {
			return nil, fmt.Errorf("ticket's Data: %w", err)
		}
	}
	return json.Marshal(t)
}

func check(match string, r matching.Rules, partyWait time.Duration) error {
	switch {
	case match == "":
		return errors.New("Config.Match is not set")
	case r.Teams < 1 || r.TeamSize < 1 || r.TeamSize > matching.MaxTeamSize || r.Teams > maxPlayers/r.TeamSize:
		return fmt.Errorf("%d teams of %d: want at most %d players in a team, and %d in all", r.Teams, r.TeamSize, matching.MaxTeamSize, maxPlayers)
	case min(r.Window, r.Widen, r.MaxWindow) < 0 || max(r.Window, r.Widen, r.MaxWindow) > matching.MaxRating:
		return fmt.Errorf("want a Window, Widen and MaxWindow of 0 to %d", matching.MaxRating)
	case r.BotsAfter < 0 || r.BotsAfter > 0 && r.BotsAfter < time.Millisecond: // probably a number without a unit
		return fmt.Errorf("BotsAfter is %s, want 0, or 1ms or more", r.BotsAfter)
	case partyWait < time.Millisecond:
		return fmt.Errorf("PartyWait is %s, want 0, or 1ms or more", partyWait)
	}
	return nil
}

func (t Ticket) check(teamSize int) error {
	switch {
	case !validRating(t.Rating):
		return fmt.Errorf("rating %d is out of range", t.Rating)
	case len(t.Party) > maxPartyBytes:
		return rooms.Refuse(fmt.Sprintf("a party's ID has at most %d bytes", maxPartyBytes))
	case t.Party == "" && t.PartySize > 1:
		return rooms.Refuse("the party has no ID")
	case t.Party != "" && (t.PartySize < 1 || t.PartySize > teamSize):
		return rooms.Refuse(fmt.Sprintf("a party has 1 to %d players", teamSize))
	}
	return nil
}

func validRating(r int) bool { return r >= -matching.MaxRating && r <= matching.MaxRating }
