// Package call makes the calls of a room's handler, and says what is to blame if one fails.
//
// Invariants:
//
//  1. Every call is bracketed by [Caller.Enter] and [Caller.Guard]. The host times it, a panic becomes the room's failure, and
//     the room counts as changed unless the call was read-only.
//  2. Nested calls, such as the Leave that a Kick causes, are part of the outermost one.
//  3. During a call, and after one has failed, [Caller.Poisoned] names what the next instance must skip. The host may read that,
//     and the current [Action], while the call hangs.
package call

import (
	"errors"
	"log/slog"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/cooldown"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/panics"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/kind/gametable"
	"github.com/limpet-games/limpet/wire"
)

// Phase tells apart the calls whose effects the room treats specially.
type Phase uint8

// The values of Phase.
const (
	Ordinary       Phase = iota
	Starting             // Start is running; see commit.Log.Dirty
	Answering            // a request is being handled; a close is announced after its response
	lookingUp            // a lookup is being handled
	deferredLookup       // and the handler has called Defer, which fails it
)

// blame is what a failure of the current or last call says about Caller.poisoned.
type blame uint8

const (
	blameless blame = iota // nothing can be skipped
	blamed                 // it is to be skipped
	settling               // and that eventually ends the crash loop
)

// Keeper holds the calls that are kept for a retry; see package retry.
type Keeper interface {
	// Fits reports whether it can take a call with so many bytes.
	Fits(bytes int) bool
}

// Caller calls the handler of one instance of a room.
type Caller struct {
	Game   game.Game
	Poison poison.List
	Keeper Keeper // nil until a call has been kept
	Before func() // if set, it precedes each outermost call

	// FirstCause, if set, receives the first action that ends while the room is recording, unless it has one.
	FirstCause *Cause

	env      *env.Env
	members  *member.Roster
	room     rooms.Room
	watcher  Watcher
	survived Survivor
	after    func()     // see AfterReturn
	tables   *tableView // nil without a source

	poisoned poison.ID // the current or last call
	depth    int32     // nesting depth of calls
	blame    blame
	phase    Phase
	lastType string // of the route that was called last

	action    Action                   // being handled; it stays if the room fails
	cooldowns *cooldown.Table          // nil unless an action has failed recently
	senders   map[wire.MemberID]sender // of members, because decoding the claims for each input would allocate
}

// tableView is a room's access to the program's tables.
type tableView struct {
	source gametable.Source
	pinned gametable.Set // what the running call has read, or nil
}

func viewOf(source gametable.Source) *tableView {
	if source == nil {
		return nil
	}
	return &tableView{source: source}
}

// Config configures a Caller. All fields but Room may be nil.
type Config struct {
	Room      rooms.Room // for the handler
	Watcher   Watcher
	Survived  Survivor
	Cooldowns *cooldown.Table
	Tables    gametable.Source
}

// New returns a caller whose Game has yet to be made.
func New(e *env.Env, members *member.Roster, cfg Config) Caller {
	return Caller{
		env: e, members: members, room: cfg.Room, watcher: cfg.Watcher, survived: cfg.Survived, cooldowns: cfg.Cooldowns, tables: viewOf(cfg.Tables),
		Poison: poison.NewList(e.Kind.Durability.Journaled(), members, &e.Commit),
	}
}

// Room returns the room as the handler gets it.
func (c *Caller) Room() rooms.Room { return c.room }

// Phase returns the phase of the running call.
func (c *Caller) Phase() Phase { return c.phase }

// Now returns the time for the handler. Start gets the true time during a pause, because it may account for the outage itself,
// with Start.Age. The handler's time never decreases, so from then on it stands still there. A Start that does not ask leaves
// it where the outage began.
func (c *Caller) Now() time.Time {
	if c.phase == Starting && !c.env.ReadOnly && !c.Recovers() {
		c.env.Clock.Reveal()
	}
	return c.env.Clock.Shown()
}

// Tables returns the program's tables, which stay the same until the outermost call returns.
func (c *Caller) Tables() gametable.Set {
	switch {
	case c.tables == nil:
		return gametable.Values{}
	case c.depth == 0:
		return c.tables.source.Tables()
	case c.tables.pinned == nil:
		c.tables.pinned = c.tables.source.Tables()
	}
	return c.tables.pinned
}

// Recovers reports whether the handler is a rooms.Recoverer.
func (c *Caller) Recovers() bool { return game.Is[rooms.Recoverer](c.Game.Handler) }

// ErrTimeout is the failure of a room whose handler did not return in time.
var ErrTimeout = errors.New("call of the room's handler timed out")

// Enter begins a call, which Guard ends. A failure is attributed to p, unless that is zero.
func (c *Caller) Enter(p poison.ID) { c.enter(p, p != poison.ID{}) }

// enterFor is like Enter, for m's input n, or for its join if n is 0.
func (c *Caller) enterFor(m *member.Member, n wire.Input) {
	c.Serving(m)
	p := poison.ID{Member: m.WireID, N: n}
	if n > 0 {
		p.Instance = m.Instance
	}
	c.enter(p, true)
}

func (c *Caller) enter(p poison.ID, blames bool) {
	c.Game.Moment++
	c.depth++
	if c.depth > 1 {
		return
	}
	if c.Before != nil {
		c.Before()
	}
	c.poisoned, c.blame = p, blameless
	switch {
	case p.IsCall() && c.willSettle(p):
		c.blame = settling
	case blames:
		c.blame = blamed
	}
	if c.watcher != nil {
		c.watcher.Begin()
	}
}

// willSettle computes Settles for a call that is starting.
func (c *Caller) willSettle(p poison.ID) bool {
	cannotBeKept := c.Keeper != nil && p.Retried() && !c.Keeper.Fits(2*rooms.MaxTaskBytes)
	return p.IsRetry() || !cannotBeKept && c.Poison.Settles(p)
}

// Guard turns a panic into the room's failure, and must be deferred directly. In a nested call, a panic propagates to the
// outer call.
func (c *Caller) Guard() {
	c.depth--
	if !c.env.ReadOnly {
		c.env.Share.Invalidate()
		if c.phase != Starting {
			c.env.Commit.Changed()
		}
	}
	if c.depth > 0 {
		return
	}
	if c.tables != nil {
		c.tables.pinned = nil
	}
	v := recover()
	switch {
	case c.watcher != nil && !c.watcher.End():
		c.env.Failure = ErrTimeout
	case v != nil:
		c.env.Failure = panics.New(v)
		c.notePanic()
	case c.after != nil && c.phase != Answering: // a request's handler may return the error as its response
		f := c.after
		c.after = nil
		f()
	}
}

// AfterReturn calls f once, when an outermost call that is not for a request has returned. It replaces an earlier f.
func (c *Caller) AfterReturn(f func()) { c.after = f }

// Call runs f, a call of the handler that is not for an input, unless the same call has failed before. name is for the log.
func (c *Caller) Call(p poison.ID, name string, f func()) {
	if c.depth == 0 && !c.Poison.Empty() {
		if c.Poison.Skips(p) {
			c.skip(p, name)
			return
		}
		if !c.env.Kind.Durability.Journaled() {
			p = c.Poison.Widened(p)
		}
	}
	c.guarded(p, f)
	if c.env.Failure != nil && c.depth == 0 {
		c.env.Log.Error("handler call failed and will be skipped from now on", slog.String("call", p.Call()),
			slog.Uint64("member", uint64(p.Member)), slog.String("name", name))
	}
}

func (c *Caller) guarded(p poison.ID, f func()) {
	c.Enter(p)
	defer c.Guard()
	if p.Member != 0 {
		defer c.survive(nil)
	}
	f()
}

func (c *Caller) skip(p poison.ID, name string) {
	if !c.env.ReadOnly {
		c.env.Commit.Changed()
	}
	c.Poison.MarkSkipped(p)
	if !p.Is(poison.Measure) && !p.Is(poison.Drain) { // those are periodic, and would flood the log
		c.env.Log.Warn("skipping a handler call that failed before", slog.String("call", p.Call()),
			slog.Uint64("member", uint64(p.Member)), slog.String("name", name))
	}
}

// CallReadOnly runs f as a read-only call of the handler: what it sends, sets or takes from Rand has no effect. A hang is not
// blamed on an input, and the call is never skipped.
func (c *Caller) CallReadOnly(f func() error) error {
	readOnly, source := c.env.ReadOnly, *c.env.Source
	c.env.ReadOnly = true
	defer func() { c.env.ReadOnly, *c.env.Source = readOnly, source }()
	c.Enter(poison.ID{})
	defer c.Guard()
	return f()
}

// CheckLasting returns an error in a call whose effects may be discarded.
func (c *Caller) CheckLasting() error {
	switch running := c.depth > 0; {
	case c.env.ReadOnly, running && c.poisoned.Is(poison.Drain):
		return errors.New("this call of the handler is read-only")
	case running && c.poisoned.Is(poison.Stop) && !c.env.Closed():
		return errors.New("the room is stopping on this host")
	}
	return nil
}

// Poisoned returns the input or call on which the handler failed, if any, for the Config of the next instance. During a
// call it returns that call, so that the host can identify a call that has timed out.
func (c *Caller) Poisoned() (poison.ID, bool) { return c.poisoned, c.blame != blameless }

// Blame attributes a failure to p until the next call, for work of the handler that another Caller does.
func (c *Caller) Blame(p poison.ID) { c.poisoned, c.blame = p, blamed }

// FailedAtStart returns the call on which the room's start has failed, if another attempt can skip it. A call in the
// journal cannot be skipped, because members may have seen its effects.
func (c *Caller) FailedAtStart() (poison.ID, bool) {
	return c.poisoned, c.blame != blameless && c.poisoned.IsCall() && !c.env.Replaying
}

// Settles reports whether skipping p, as returned by Poisoned, eventually ends the crash loop, however often the handler
// fails in this way.
func (c *Caller) Settles(p poison.ID) bool { return c.blame == settling && p == c.poisoned }

// Forget drops what the caller holds for a member that has been removed.
func (c *Caller) Forget(id wire.MemberID) {
	c.Poison.Forget(id)
	delete(c.senders, id)
}
