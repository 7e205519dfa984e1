package roomtest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/wire"
)

// This file watches what becomes of the inputs and requests of scripts and bots.

// routeID identifies a route. typ is "" for bytes and for settings.
type routeID struct {
	kind string
	role route.Role
	typ  string
}

func (id routeID) name() string { return cmp.Or(id.typ, string(id.role)) }

// reach is what a route has done in all scripts so far.
type reach struct {
	accepted bool
	refused  int
	refusal  string // the latest
}

// handling is the input that a room is handling.
type handling struct {
	rt     *Room // nil if there is none
	before encodedState
	timers []time.Duration
}

func (c *checks) sending(p *Player, data []byte) {
	c.handling = handling{}
	m, member := p.Member().(interface{ InTransit() bool })
	present := member && !m.InTransit()
	if data == nil || !present || p.asking {
		return
	}
	c.handling.rt, c.handling.timers = p.rt, p.rt.timeLeft()
	if c.run.hurries {
		return
	}
	if c.run.w.running == nil || p.rt.stride() == 1 { // bots send too much to encode a large state each time
		c.handling.before, _ = encodeState(p.rt.Handler()) // without a state, nothing changes
		c.read(p.rt, 1)
	}
}

func (c *checks) sent(p *Player, data []byte) {
	rt := c.handling.rt
	if rt == nil {
		return
	}
	id := routeID{kind: rt.kind.Name, role: route.Input}
	if p.requests[p.sent] {
		id.role = route.Request
		if p.answer == nil && rt.actor.Urgent() { // the response waits for a checkpoint
			rt.save()
		}
	}
	to, err := route.Find(rt.kind.Routes, id.role, data)
	if err != nil && route.Has(rt.kind.Routes, id.role) {
		return
	}
	id.typ = to.Name()
	refusal := p.rejection()
	c.run.noteReach(id, refusal)
	if refusal == nil {
		c.run.noteInput(rt, p, id, data)
	} else if refusal.Code == wire.CodeRefused && !c.run.hurries {
		c.checkUnchanged(id, refusal)
	}
}

// rejection returns the error of the player's last input or request, or nil.
func (p *Player) rejection() *wire.Error {
	if a := p.answer; a != nil && a.N == p.sent && a.Code != wire.CodeNone {
		return wire.Refuse(a.Code, string(a.Payload))
	}
	return p.failed
}

// checkUnchanged reports the first field that a refused input has changed, and that the game does not ignore.
func (c *checks) checkUnchanged(id routeID, refusal *wire.Error) {
	rt := c.handling.rt
	after, _ := encodeState(rt.Handler()) // as in sending
	for _, d := range withoutRefills(c.handling.before.changesTo(after), rt.actor.API().Now()) {
		if name := checkRefusal.in(id.kind, id.name(), d.field); !c.run.ignores(name) {
			c.run.found(name, "%s refuses %s (%q), but has changed %s from %s to %s\nAn error undoes nothing: check first, and then change the state.",
				rt.ID(), id.name(), refusal.Text, d.path, show(d.from), show(d.to))
			return
		}
	}
}

// withoutRefills omits the changes by which a state catches up with the clock, as a token bucket does before it refuses:
// a time that is set to now, and the numbers beside it that accrue.
func withoutRefills(changes []change, now time.Time) []change {
	var refilled []string // fields of structs
	for _, c := range changes {
		if c.stamps(now) {
			refilled = append(refilled, c.field[:max(0, strings.LastIndex(c.field, "."))])
		}
	}
	return slices.DeleteFunc(changes, func(c change) bool {
		accrues := c.replaces() && (c.to.CanFloat() || numberOf(c.to) > numberOf(c.from)) && !c.decides()
		beside := slices.ContainsFunc(refilled, func(outer string) bool { return within(c.field, outer) })
		return c.stamps(now) || (accrues && beside)
	})
}

// stamps reports whether the new value is the given time.
func (c change) stamps(now time.Time) bool {
	switch {
	case !c.to.IsValid():
		return false
	case c.to.CanInt():
		return slices.Contains([]int64{now.Unix(), now.UnixMilli(), now.UnixMicro(), now.UnixNano()}, c.to.Int())
	}
	return c.to.Type() == timeType && c.to.CanInterface() && now.Equal(c.to.Interface().(time.Time))
}

func (r *run) noteReach(id routeID, refusal *wire.Error) {
	reached := r.reached[id]
	if refusal == nil {
		reached.accepted = true
	} else {
		reached.refused, reached.refusal = reached.refused+1, refusal.Text
	}
	r.reached[id] = reached
}

// unreached describes the game's routes for players that have accepted nothing, or returns "".
func (g *fuzzer) unreached() string {
	var lines strings.Builder
	for _, k := range g.Kinds {
		for _, id := range playersRoutes(k) {
			name, reached := checkUnreached.in(k.Name, id.name()), g.reached[id]
			switch {
			case reached.accepted || g.ignores(name):
			case reached.refused > 0:
				fmt.Fprintf(&lines, "\t%q: refused %d times, last with %q\n", name, reached.refused, reached.refusal)
			case !g.entered[k.Name]:
				fmt.Fprintf(&lines, "\t%q: no player got into a room of this kind\n", name)
			default:
				fmt.Fprintf(&lines, "\t%q: never sent\n", name)
			}
		}
	}
	if lines.Len() == 0 {
		return ""
	}
	return "these routes have accepted nothing, so their rules are untested:\n\n" + lines.String() +
		"\nReach them with Game.Words, Game.Bots or a script in " + scriptDir(g.t) + ", or add them to Game.Ignore, with the reason."
}

// playersRoutes returns a kind's typed routes for settings, inputs and requests, without those that Limpet's own packages declare.
func playersRoutes(k rooms.Kind) (all []routeID) {
	for _, r := range k.Routes {
		r := route.Route(r)
		if r.Role() == route.Create {
			all = append(all, routeID{kind: k.Name, role: route.Create})
		}
		in, _ := r.Types()
		ofPlayers := r.Role() == route.Input || r.Role() == route.Request
		if ofPlayers && !r.Raw() && !runtimeFunction.MatchString(in.PkgPath()+".") {
			all = append(all, routeID{k.Name, r.Role(), r.Name()})
		}
	}
	return all
}
