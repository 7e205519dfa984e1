package engine

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/callstats"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/route"
	"github.com/limpet-games/limpet/wire"
)

// kindTallies counts what the rooms of a kind do, so that a new build can be compared with the previous one. It is constant.
type kindTallies struct {
	kicked, closed, logged, sent *callstats.Tally
	transfers, messages          map[string]*callstats.Tally // by the target's kind; "" for those that the host lacks
	routes                       [len(handlerNames)][]sampledRoute
	perUser                      bool
}

type sampledRoute struct {
	route.Route
	misfits *callstats.Tally
}

func newKindTallies(stats *callstats.Stats, k *rooms.Kind, kinds map[string]*rooms.Kind) *kindTallies {
	tally := func(e api.EventType, of string) *callstats.Tally {
		return stats.Tally(api.Topic{Kind: k.Name, Event: e, Of: of})
	}
	t := &kindTallies{kicked: tally(api.Kicked, ""), closed: tally(api.Closed, ""), logged: tally(api.Logged, ""),
		sent: tally(api.Sent, ""), transfers: map[string]*callstats.Tally{"": tally(api.TransferFailed, "")},
		messages: map[string]*callstats.Tally{"": tally(api.MessageFailed, "")}, perUser: k.PerUser}
	for name := range kinds {
		t.transfers[name] = tally(api.TransferFailed, name)
		t.messages[name] = tally(api.MessageFailed, name)
	}
	for _, h := range []actor.Handler{actor.OnInput, actor.OnRequest} {
		for _, r := range k.Routes {
			if r := route.Route(r); string(r.Role()) == handlerNames[h] {
				t.routes[h] = append(t.routes[h], sampledRoute{r, tally(api.Misfit, handlerNames[h]+" "+r.Name())})
			}
		}
	}
	return t
}

// Run implements zerolog.Hook, for the room's log. Any goroutine may call it.
func (p *callWatch) Run(_ *zerolog.Event, _ zerolog.Level, message string) {
	p.counts.kind.tallies.logged.Note(message)
	p.counts.logged.Add(1)
}

var _ actor.Observer = (*callWatch)(nil)

// Serving attributes the step's events to a player.
func (p *callWatch) Serving(who actor.Player) { p.counts.serving = who }

// Receiving notes the sender of a message.
func (p *callWatch) Receiving(from string) { p.counts.sender = from }

// Took checks whether some of the players' data fits its type.
func (p *callWatch) Took(h actor.Handler, typ string, data []byte) {
	routes := p.counts.kind.tallies.routes[h]
	for i := range routes {
		r := &routes[i]
		if r.Name() != typ || !r.misfits.Sample() {
			continue
		}
		if text := r.Misfit(data); text != "" {
			r.misfits.Add(p.counts.player(), text)
		} else {
			r.misfits.AddOthers(1)
		}
	}
}

// Panicked counts a panic by its handler and its player, so that a rollout can tell a heckler from a bad build.
func (p *callWatch) Panicked(h actor.Handler, typ, player string) {
	p.counts.kind.counter(h, typ).Panicked(player)
}

// Kicked counts a kick.
func (p *callWatch) Kicked(who actor.Player, reason string) {
	p.counts.kind.tallies.kicked.Add(who.PlayerKey(), reason)
}

// Closed counts a room that has closed itself.
func (p *callWatch) Closed(reason string) {
	p.counts.kind.tallies.closed.Add(cmp.Or(p.counts.player(), p.actor.Name()), reason)
}

// Left counts the alternative to a kick and, for the last member, to a close.
func (p *callWatch) Left(last bool) {
	t := p.counts.kind.tallies
	if t.kicked.AddOthers(1); last {
		t.closed.AddOthers(1)
	}
}

// Transferred counts a transfer, unless the target has refused it.
func (p *callWatch) Transferred(player, kind string, err error) {
	all := p.counts.kind.tallies.transfers
	t := all[kind]
	if t == nil {
		t = all[""]
	}
	if err == nil {
		t.AddOthers(1)
	} else if !isRefusal(err) {
		t.Add(player, fmt.Sprintf("%s: %v", kind, err))
	}
}

// Delivered counts a message's outcome. The pair of rooms stands in for the player behind it. A user's own room counts as
// one player, however many targets that user makes up.
func (p *callWatch) Delivered(to string, err error) {
	all := p.counts.kind.tallies
	t := all.messages[wire.RoomID(to).Kind()]
	if t == nil {
		t = all.messages[""]
	}
	switch {
	case err == nil || isRefusal(err):
		t.AddOthers(1)
	case all.perUser:
		t.Add(p.actor.Name(), err.Error())
	default:
		t.Add(p.actor.Name()+to, err.Error())
	}
}

// countFailure records the kind and the cause of a room's failure, for the rollout that it may halt. how is a constant phrase.
func countFailure(stats *callstats.Stats, id wire.RoomID, how string, cause error) {
	text, _, _ := strings.Cut(cause.Error(), "\n")
	if p, ok := errors.AsType[*actor.Panic](cause); ok {
		function, place, _ := strings.Cut(p.At(), " ")
		text = fmt.Sprintf("panic in %s (%s): %v", path.Base(function), path.Base(place), p.Value)
	}
	stats.Tally(api.Topic{Kind: id.Kind(), Event: api.RoomFailed, Of: how}).Add(callstats.Nobody, text)
}
