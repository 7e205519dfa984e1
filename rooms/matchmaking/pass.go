package matchmaking

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/matching"
	"github.com/limpet-games/limpet/rooms"
)

// player is a member with its place, and its team once it is matched.
type player struct {
	rooms.Member
	*place
	team int
}

// pass transfers the players that it can match. The others, and those beyond the
// room's limit on transfers, wait for the next pass.
func (q *queue) pass(r rooms.Room) {
	q.expireVacancies(r.Now())
	groups, players := q.ready(r)
	var vacancies []matching.Vacancy
	var groupOf map[string]int // by the result of identify; nil until a vacancy needs it
	for _, v := range q.state.Vacancies {
		open := matching.Vacancy{Seats: v.Seats, Rating: v.Rating, Waited: r.Now().Sub(v.Since)}
		for _, refused := range v.Refused {
			if groupOf == nil {
				groupOf = indexGroups(players)
			}
			if g, waits := groupOf[refused]; waits {
				open.Except = append(open.Except, g)
			}
		}
		vacancies = append(vacancies, open)
	}
	fills, matches := q.rules.Pass(groups, vacancies)
	var err error
	for i, fill := range fills {
		if v := &q.state.Vacancies[i]; len(fill) > 0 && err == nil {
			err = q.fill(r, v, appendTeam(nil, v.Team, fill, players))
		}
	}
	for _, m := range matches {
		if err == nil {
			err = q.start(r, m, players)
		}
	}
	if err != nil {
		r.Log().Warn("matched players must wait for the next pass", "err", err)
	}
}

func indexGroups(players [][]player) map[string]int {
	groupOf := map[string]int{}
	for g, group := range players {
		for _, p := range group {
			groupOf[identify(p)] = g
		}
	}
	return groupOf
}

// ready returns the players and the parties that can be matched now, with the
// players of each.
func (q *queue) ready(r rooms.Room) ([]matching.Group, [][]player) {
	now, n := r.Now(), r.Len()
	groups, players := make([]matching.Group, 0, n), make([][]player, 0, n)
	all := make([]player, 0, n)                     // a party's first player reserves space for the others
	parties := make(map[string]int, len(q.parties)) // where that space starts
	for m := range r.Members {
		p := player{Member: m, place: q.state.Ticket[m.ID()]}
		if rooms.InTransit(m) || !m.Connected() || now.Before(p.RestUntil) {
			continue
		}
		size := max(p.PartySize, 1)
		if isIncomplete := p.Party != "" && p.PartyHere < p.PartySize; isIncomplete && now.Sub(cmp.Or(p.PartySince, p.Since)) >= q.partyWait {
			size = p.PartyHere
		}
		at, reserved := parties[p.Party]
		if !reserved {
			at, all = len(all), append(all, make([]player, size)...)
			if size > 1 {
				parties[p.Party] = at
			}
		}
		group := all[at : at+size]
		i := slices.IndexFunc(group, func(p player) bool { return p.place == nil })
		if group[i] = p; i+1 < size {
			continue
		}
		since := p.Since
		for _, other := range group { // a party waits from when it is complete
			if other.Since.After(since) {
				since = other.Since
			}
		}
		groups = append(groups, matching.Group{Size: len(group), Rating: meanRating(group), Waited: now.Sub(since)})
		players = append(players, group)
	}
	return groups, players
}

// appendTeam appends the players of the given groups to all.
func appendTeam(all []player, team int, groups []int, players [][]player) []player {
	for _, g := range groups {
		for _, p := range players[g] {
			all = append(all, player{p.Member, p.place, team})
		}
	}
	return all
}

func meanRating(players []player) int {
	var sum int64
	for _, p := range players {
		sum += int64(p.Rating)
	}
	return int(sum / int64(len(players)))
}

// start transfers players to a new match.
func (q *queue) start(r rooms.Room, m matching.Match, players [][]player) error {
	settings := Match{Queue: r.Kind() + "/" + r.Name(), Bots: make([]int, len(m))}
	all := make([]player, 0, len(m)*q.rules.TeamSize)
	for team, groups := range m {
		before := len(all)
		all = appendTeam(all, team, groups, players)
		settings.Bots[team] = q.rules.TeamSize - (len(all) - before)
	}
	settings.Rating = meanRating(all)
	return q.transfer(r, "", settings, all)
}

// fill transfers players to a running match.
func (q *queue) fill(r rooms.Room, v *vacancy, players []player) error {
	_, name, _ := strings.Cut(v.Room, "/")
	err := q.transfer(r, name, nil, players)
	if err == nil {
		v.Seats -= len(players)
		for _, p := range players {
			v.Coming = append(v.Coming, p.ID())
		}
	}
	return err
}

func (q *queue) transfer(r rooms.Room, name string, settings any, players []player) error {
	members := make([]rooms.Member, len(players))
	for i, p := range players {
		members[i], p.Backfills = p.Member, name != ""
	}
	return rooms.Transfer(r, rooms.To{Kind: q.match, Name: name, Existing: name != "", Configure: settings, Join: func(m rooms.Member) any {
		p := players[slices.Index(members, m)]
		seat := Seat{Team: p.team, Rating: p.Rating, Party: p.Party}
		if len(p.Data) > 0 {
			seat.Data = json.RawMessage(p.Data)
		}
		return seat
	}}, members...)
}

// settleVacancies updates the vacancies of the match that a transfer went to. After
// the refusal of a player, they take others. After other failures, they are removed.
func (q *queue) settleVacancies(r rooms.Room, t rooms.TransferResult) {
	refused := r.Member(t.Refused)
	for i := range q.state.Vacancies {
		v := &q.state.Vacancies[i]
		if v.Room != t.Room {
			continue
		}
		before := len(v.Coming)
		v.Coming = slices.DeleteFunc(v.Coming, func(id rooms.MemberID) bool { return slices.Contains(t.Members, id) })
		if t.Err != nil && t.Refused != 0 {
			v.Seats = min(v.Seats+before-len(v.Coming), q.rules.TeamSize)
		}
		if refused != nil {
			v.Refused = append(v.Refused, identify(refused))
		}
		if t.Err != nil && (t.Refused == 0 || len(v.Refused) >= maxRejections) {
			v.Until = r.Now()
		}
	}
	q.expireVacancies(r.Now())
}

// TransferDone leaves the players of a failed transfer in their places. A
// player whom the match has refused rests, while the others are matched again.
// If the failure concerns all, they rest for different times. Only rejections
// remove a player, not an outage.
func (q *queue) TransferDone(r rooms.Room, t rooms.TransferResult) {
	if q.settleVacancies(r, t); t.Err == nil {
		return
	}
	reason := "no match could be started"
	refusal, refused := errors.AsType[*rooms.Refusal](t.Err)
	if refused {
		reason += ": " + refusal.Text
	}
	misconfigured := errors.Is(t.Err, rooms.ErrNoRoom) || errors.Is(t.Err, rooms.ErrFull)
	failed := false
	for _, id := range t.Members {
		p := q.state.Ticket[id]
		if p == nil || p.Backfills { // running matches end or fill up all the time
			continue
		}
		failed = true
		if t.Refused != 0 && t.Refused != id {
			continue
		}
		if refused || misconfigured {
			p.Rejections++
		}
		if p.Rejections >= maxRejections {
			r.Kick(r.Member(id), reason)
			continue
		}
		pause := rest << p.Rejections
		if t.Refused == 0 {
			pause = time.Duration(r.Rand().Int64N(int64(pause)))
		}
		p.RestUntil = r.Now().Add(pause)
	}
	switch {
	case failed && misconfigured:
		r.Log().Error("a new match could not be started: check that Config.Match names a served kind, with a MaxMembers of at least Teams*TeamSize",
			"kind", q.match, "seats", q.rules.Teams*q.rules.TeamSize, "err", t.Err)
	case failed:
		r.Log().Warn("a new match could not be started", "match", t.Room, "err", t.Err)
	}
}
