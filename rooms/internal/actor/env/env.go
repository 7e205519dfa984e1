// Package env has what a room shares with all of its parts: its identity, its time, and the logs to which they report
// their changes. It knows no members, no handler and no part.
package env

import (
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/clock"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/actor/share"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// Life is how far a room is on its way to its end. It only rises.
type Life uint8

// The values of Life.
const (
	Open      Life = iota
	Closed         // the room has no members any more, and handles no inputs
	Announced      // that is durable, and gateways have been notified
)

// Env is the environment of one instance of a room.
type Env struct {
	Kind        *rooms.Kind
	Room        wire.RoomID
	Incarnation wire.Incarnation
	Epoch       wire.Epoch
	Host        Host
	Log         *slog.Logger

	Failure   error // if set, the room ignores all events
	Life      Life
	Origin    Origin
	ReadOnly  bool // the handler's messages and changes to the room are ignored
	Replaying bool // events come from the journal

	Clock clock.Clock
	Ticks clock.Ticks
	History

	Source *rand.PCG
	Rand   *rand.Rand // the handler's, which takes its numbers from Source

	// Commit learns of each change that a checkpoint would have, and says when that is durable.
	Commit commit.Log
	// Journal holds the entries that are yet to be written. It is nil unless the room has a journal, or replays one.
	Journal *journal.Writer
	// Share learns of each change that members could see. It is nil if the handler is not a rooms.Sharer.
	Share *share.Sync
	// Queued counts the items that each result.Queue has gained. It may wrap around.
	Queued [2]uint32
}

// Host is what a room knows of its host and its program; see actor.Config.
type Host struct {
	Name    string
	Build   string
	Builds  compat.Checker
	PerUser func(kind string) bool
	Writes  func() uint32
	Aliases *game.AliasWatch

	HasCodes        func(kind string) bool
	RepeatableCodes bool
}

// Closed reports whether the room has closed.
func (e *Env) Closed() bool { return e.Life != Open }

// Runs reports whether the room has neither failed nor closed.
func (e *Env) Runs() bool { return e.Failure == nil && e.Life == Open }

// Address returns the room's address for messages.
func (e *Env) Address() mail.Address { return mail.Address{Room: e.Room, Incarnation: e.Incarnation} }

// Author identifies this build. Without a checker, it is compat.Unknown.
func (e *Env) Author() compat.ID {
	if e.Host.Builds == nil {
		return compat.Unknown
	}
	return e.Host.Builds.ID()
}

// IsForeign reports whether an author's data must be checked, so that the handler does not get only a part of it. Such a
// check precedes its event, which records the result, so a replay makes none.
func (e *Env) IsForeign(author compat.ID) bool {
	return e.Host.Builds != nil && author != e.Host.Builds.ID()
}

// Describe adds to an attach the fields that are the same for all members.
func (e *Env) Describe(at wire.Attach) wire.Attach {
	at.Host, at.Epoch, at.Incarnation, at.Shares = e.Host.Name, e.Epoch, e.Incarnation, e.Share != nil
	return at
}

// Pass advances the room's time to the host time now.
func (e *Env) Pass(now time.Time) {
	e.Clock.Pass(now)
	if !e.Commit.Journaling() {
		e.Clock.CatchUp()
	}
}

// View offers an Env to the packages that ask for these things in an interface.
type View struct{ Env *Env }

// Wall returns the time on the room's clock.
func (v View) Wall() time.Time { return v.Env.Clock.Wall }

// Now returns the time of the current event, which unlike the handler's does not stand still.
func (v View) Now() time.Time { return v.Env.Clock.Now.UTC() }

// Log returns the room's logger.
func (v View) Log() *slog.Logger { return v.Env.Log }

// Closed reports whether the room has closed.
func (v View) Closed() bool { return v.Env.Closed() }
