package call

import (
	"bytes"
	"errors"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
	"github.com/limpet-games/limpet/wire"
)

// This file calls the handler's methods. An optional one that it lacks is left out.

// Start calls Start.
func (c *Caller) Start(why rooms.Start) {
	h, ok := c.Game.Handler.(rooms.Starter)
	if !ok {
		return
	}
	c.phase = Starting
	defer func() { c.phase = Ordinary }()
	c.Enter(poison.ID{})
	defer c.Guard()
	h.Start(c.room, why)
}

// HasStart reports whether the handler is a rooms.Starter.
func (c *Caller) HasStart() bool { return game.Is[rooms.Starter](c.Game.Handler) }

// StartReplayed calls Start before a replay, or before the Stop of a closed room. The handler can rebuild what is not in its
// state; all other effects are discarded.
func (c *Caller) StartReplayed() error {
	before, err := c.Game.Encode()
	if err != nil {
		return err
	}
	source := *c.env.Source
	c.env.ReadOnly = true
	c.Start(rooms.Start{Why: rooms.Replayed})
	c.env.ReadOnly, *c.env.Source = false, source
	after, err := c.Game.Encode()
	if err != nil {
		return err
	}
	if !bytes.Equal(before.Bytes(), after.Bytes()) {
		return errors.Join(c.env.Failure, c.Game.Restore(before))
	}
	return c.env.Failure
}

// Stop calls Stop.
func (c *Caller) Stop() {
	if h, ok := c.Game.Handler.(rooms.Stopper); ok {
		c.Call(poison.OfCall(poison.Stop, 0, "", 0), "", func() { h.Stop(c.room) })
	}
}

// Tick calls Tick.
func (c *Caller) Tick(dt time.Duration) {
	if c.env.Share != nil {
		c.env.Share.PrefetchState()
	}
	c.Enter(poison.ID{})
	defer c.Guard()
	c.Game.Ticker.Tick(c.room, dt)
	_ = c.Returned(OnTick, "", nil)
}

// Sync calls Sync. For a new member, a failure is attributed to its join.
func (c *Caller) Sync(m *member.Member, joins bool) {
	h, ok := c.Game.Handler.(rooms.Syncer)
	if !ok || m.Gone() {
		return
	}
	if !joins {
		c.Call(poison.OfCall(poison.Sync, m.WireID, "", uint64(m.Gen)), "", func() { h.Sync(c.room, m) })
		return
	}
	c.enterFor(m, 0)
	defer c.Guard()
	defer c.survive(nil)
	h.Sync(c.room, m)
}

// Dropped calls Dropped.
func (c *Caller) Dropped(m *member.Member) {
	if h, ok := c.Game.Handler.(rooms.Dropper); ok && !m.Gone() {
		c.Call(poison.OfCall(poison.Dropped, m.WireID, "", uint64(m.Gen)), "", func() { h.Dropped(c.room, m) })
	}
}

// Back calls Back.
func (c *Caller) Back(m *member.Member) {
	if h, ok := c.Game.Handler.(rooms.Dropper); ok && !m.Gone() {
		c.Call(poison.OfCall(poison.Back, m.WireID, "", uint64(m.Gen)), "", func() { h.Back(c.room, m) })
	}
}

// Leave calls Leave. A failure is attributed to input n, or to the call itself if n is 0.
func (c *Caller) Leave(m *member.Member, why rooms.Reason, n wire.Input) {
	if c.depth == 0 {
		c.Serving(m)
	}
	c.BeginAction(ActionOf(leaveAction, m, n, nil))
	c.callLeave(m, why, n)
	c.EndAction()
}

func (c *Caller) callLeave(m *member.Member, why rooms.Reason, n wire.Input) {
	if n == 0 {
		c.Call(poison.OfCall(poison.Leave, m.WireID, "", 0), "", func() { c.Game.Handler.Leave(c.room, m, why) })
		return
	}
	c.enterFor(m, n)
	defer c.Guard()
	defer c.survive(nil)
	c.Game.Handler.Leave(c.room, m, why)
}

// Recovered calls Recovered, for an outage that has stopped the handler's time at the given one.
func (c *Caller) Recovered(stopped deadline.Instant) {
	if h, ok := c.Game.Handler.(rooms.Recoverer); ok && c.env.Runs() {
		c.Call(poison.OfCall(poison.Recovered, 0, "", uint64(stopped)), "", func() {
			h.Recovered(c.room, max(0, c.env.Clock.Now.Sub(stopped.Time())))
		})
	}
}

// Drain asks the handler whether the room is ready to migrate. It returns true if the call is skipped.
func (c *Caller) Drain(d rooms.Drainer, left time.Duration) (ready bool) {
	ready = true
	c.Call(poison.OfCall(poison.Drain, 0, "", 0), "", func() {
		ready = false
		ready = d.Drain(c.room, left)
	})
	return ready
}

// Document returns the room's state in the form of package document. It counts as a call of the handler, which
// has hung only if it makes no progress.
func (c *Caller) Document(o codec.ExportOptions) (any, error) {
	c.Enter(poison.ID{})
	defer c.Guard()
	o.Progress = func() {
		if c.watcher != nil && c.watcher.End() {
			c.watcher.Begin()
		}
	}
	return c.Game.Document(o)
}
