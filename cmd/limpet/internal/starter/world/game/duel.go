package game

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/matchmaking"
)

const (
	goal      = 5 // stars
	countdown = 3 * time.Second
	duelFor   = 45 * time.Second
	botID     = rooms.MemberID(0) // no member has it
	botSpeed  = speed / 2
)

func duelKind() rooms.Kind {
	return rooms.Kind{
		Name: "duel",
		New:  func() rooms.Handler { return &duel{newField()} },
		Routes: []rooms.Route{
			rooms.OnConfigure((*duel).configure), rooms.OnAdmit(lookUp, (*duel).join),
			rooms.OnInput((*duel).walk), rooms.OnMessage((*duel).evict), rooms.OnMessage((*duel).rename),
		},
		Constants: map[string]any{"goal": goal},
	}
}

// duel is a race of two players for stars. A player who leaves stays on the field, and can come back from any tab.
type duel struct{ field }

// configure receives the match that the queue has made.
func (d *duel) configure(r rooms.Room, match matchmaking.Match) error {
	if team := slices.Index(match.Bots, 1); team >= 0 {
		bot := walkerOf(team)
		bot.Card = Card{Name: "Bot", Hue: 200, Rating: match.Rating}
		d.state.Walkers[botID] = bot
	}
	d.state.Finds = []Point{{size / 2, size / 2}}
	d.state.Starts, d.state.Ends = r.Now().Add(countdown), r.Now().Add(countdown+duelFor)
	return d.setAlarms(r)
}

// Recovered gives back the time that an outage has taken.
func (d *duel) Recovered(r rooms.Room, down time.Duration) {
	if d.state.Over || d.state.Ends.IsZero() {
		return
	}
	d.state.Starts, d.state.Ends = d.state.Starts.Add(down), d.state.Ends.Add(down)
	if err := d.setAlarms(r); err != nil {
		r.Log().Error("cannot extend the duel", "err", err)
	}
}

// setAlarms schedules the end. Unlike timers, alarms fire even if both players have left and the room is unloaded.
func (d *duel) setAlarms(r rooms.Room) error {
	return errors.Join(rooms.SetAlarm(r, "finish", d.state.Ends), rooms.SetAlarm(r, "close", d.state.Ends.Add(15*time.Second)))
}

func walkerOf(team int) *Walker { return &Walker{X: size * (0.1 + 0.8*float64(team)), Y: size / 2} }

func (d *duel) join(r rooms.Room, m rooms.Member, seat matchmaking.Seat, card Card) error {
	if rooms.LedFrom(m) != "" { // so the seat comes from the queue, not from a client
		d.enter(r, m, walkerOf(seat.Team), card)
		return nil
	}
	if d.state.Over {
		return rooms.Refuse("the duel is over")
	}
	w := d.takeOver(r, m)
	if w == nil {
		return rooms.Refuse("this is not your duel")
	}
	d.enter(r, m, w, card)
	return nil
}

func (d *duel) Leave(r rooms.Room, m rooms.Member, why rooms.Reason) {
	if why == rooms.Returned { // the duel does not take place
		delete(d.state.Walkers, m.ID())
		send(r, profileOf(m.User()), Exited{m.ID()})
	}
}

func (d *duel) Tick(r rooms.Room, _ time.Duration) {
	for id, w := range d.state.Walkers {
		if d.state.Over || r.Now().Before(d.state.Starts) {
			return
		}
		pace := float64(speed)
		if id == botID {
			w.To, pace = d.state.Finds[0], botSpeed
		}
		if star := d.step(w, pace); star != nil {
			*star = randomPoint(r)
			if w.Score++; w.Score == goal {
				d.finish(r)
			}
		}
	}
}

// finish reports the result to the profiles. The messages arrive even if this room has closed by then.
func (d *duel) finish(r rooms.Room) {
	d.state.Over = true
	r.StopTimer("finish")
	r.SetTimer("go home", 4*time.Second)
	ids := slices.Sorted(maps.Keys(d.state.Walkers))
	for i, id := range ids {
		if me, other := d.state.Walkers[id], d.state.Walkers[ids[len(ids)-1-i]]; id != botID {
			send(r, profileOf(me.Card.User), result(me, other))
			send(r, profileOf(me.Card.User), Exited{id})
		}
	}
}

// result approximates the Elo system.
func result(me, other *Walker) Rate {
	change, verb := min(max((other.Card.Rating-me.Card.Rating)/25, -12), 12), "drew with"
	if me.Score > other.Score {
		change, verb = change+16, "beat"
	} else if me.Score < other.Score {
		change, verb = change-16, "lost to"
	}
	return Rate{change, fmt.Sprintf("You %s %s: rating %+d.", verb, other.Card.Name, change)}
}

func (d *duel) Timer(r rooms.Room, name string) {
	switch name {
	case "finish":
		d.finish(r)
	case "go home":
		for _, m := range slices.Collect(r.Members) {
			if err := rooms.Transfer(r, rooms.To{Kind: "harbor", Find: true}, m); err != nil {
				r.Log().Warn("player stays in the duel", "err", err)
			}
		}
	case "close":
		r.Close("the duel is over")
	}
}

// TransferDone closes the room once its players have gone home, because an empty room keeps ticking.
func (d *duel) TransferDone(r rooms.Room, t rooms.TransferResult) {
	if t.Err != nil {
		r.Log().Warn("player stays in the duel", "err", t.Err)
	} else if r.Len() == 0 {
		r.Close("the duel is over")
	}
}
