package engine

import (
	"bytes"
	"context"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/engine/exchange"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/mail/courier"
	"github.com/limpet-games/limpet/snapshot"
)

// Hooks are the moments of a room's life at which code outside the engine acts, for example to keep a copy of the room. The
// methods must be safe for concurrent use. Only those with a context may block.
type Hooks interface {
	// BeforeAdoption is called once, before the rooms of the previous process start.
	BeforeAdoption(context.Context)
	// NeedsState reports whether BeforeStart may read the state of a room, even if this build loses none of it.
	NeedsState(snapshot.Claim) bool
	// BeforeStart is called before a new instance writes anything. An error keeps it from starting, and goes to those who have
	// asked for the room.
	BeforeStart(context.Context, Start) error
	// AfterStart is called when an instance becomes live. It must not call the host's methods.
	AfterStart(Instance, Started)

	// AfterStep is called after each step of each room, so it must be cheap.
	AfterStep(Loop)
	// BeforeMessage is called before a durable room handles a message or an outcome from another build. first is set for the
	// first one of an author that reaches the instance, and may be set again later.
	BeforeMessage(_ Loop, author compat.ID, first bool)

	// BeforeClose is called when a durable room is about to be closed under a claim, which may be newer than its instance's. The
	// tombstone waits for the returned function, which runs on another goroutine.
	BeforeClose(_ Loop, _ snapshot.Claim, why string) func(context.Context)
	// AfterEnd is called when an instance ends. why is its label in limpet_room_endings_total.
	AfterEnd(_ Instance, why string)

	// CheckData returns why the data of a client, a backend or an HTTP route must be rejected, or "".
	CheckData(compat.Payload) string
	// PeerGone takes a packet that returns to a live room because its peer is gone. It passes that, or a packet in its place, to
	// Host.Deliver.
	PeerGone(*mail.Packet) courier.Delivery
}

// UseHooks sets the host's hooks. Call it before Run and before the links run.
func (h *Host) UseHooks(hooks Hooks) { h.cfg.hooks = hooks }

// noHooks are those of a host that only runs rooms.
type noHooks struct{ table *roomTable }

func (noHooks) BeforeAdoption(context.Context)             {}
func (noHooks) NeedsState(snapshot.Claim) bool             { return false }
func (noHooks) BeforeStart(context.Context, Start) error   { return nil }
func (noHooks) AfterStart(Instance, Started)               {}
func (noHooks) AfterStep(Loop)                             {}
func (noHooks) BeforeMessage(Loop, compat.ID, bool)        {}
func (noHooks) AfterEnd(Instance, string)                  {}
func (noHooks) CheckData(compat.Payload) string            { return "" }
func (n noHooks) PeerGone(p *mail.Packet) courier.Delivery { return deliverPacket(n.table, p) }

func (noHooks) BeforeClose(Loop, snapshot.Claim, string) func(context.Context) {
	return func(context.Context) {}
}

// Start describes a room that is about to run on this host.
type Start struct {
	// ClaimResult has the room's claim, and its data if the instance starts from the store.
	snapshot.ClaimResult
	// Moved is set instead if the room comes from another process's memory, and either loses data or the hooks need its state.
	Moved *MovedState

	Lost     game.Losses // the data that this build has no place for
	Diverged string      // where this build replays the journal differently, or ""
	// Replaced is set if the stored room ends instead of going on, because its kind has no durability in this build.
	Replaced bool
}

// MovedState is a room as it came from another process's memory, where it may have been ahead of the store.
type MovedState struct {
	Body    []byte
	Version uint32
}

// holdMoved returns Start.Moved.
func (h *Host) holdMoved(k rooms.Kind, c snapshot.Claim, from startState, lossy bool) *MovedState {
	neverStored := k.Durability == rooms.None() && from.seq == 0
	if from.migrationState == nil || from.successor || neverStored {
		return nil
	}
	if !lossy && !h.cfg.hooks.NeedsState(c) {
		return nil
	}
	return &MovedState{bytes.Clone(from.body), from.version}
}

// heldBackError has the error of Hooks.BeforeStart, which is not the room's fault.
type heldBackError struct{ error }

func (e heldBackError) Unwrap() error { return e.error }

// beforeStart calls that hook for a prepared room.
func (h *Host) beforeStart(g grant, p prepared, from startState) error {
	s := Start{ClaimResult: g.ClaimResult, Moved: p.moved, Lost: p.lost, Diverged: p.actor.Recovery().Diverged()}
	if from.successor || s.Moved != nil {
		s.ClaimResult = snapshot.ClaimResult{Claim: g.Claim}
	}
	if len(p.lost) > 0 {
		h.Supervisor.failures.lost.Add(1)
	}
	if err := h.cfg.hooks.BeforeStart(h.table.runCtx(), s); err != nil {
		return heldBackError{err}
	}
	return nil
}

// Started says how an instance has begun.
type Started struct {
	At     time.Time
	Origin Origin
	Age    time.Duration // of the checkpoint, if it was restored
}

// Origin is where the state of an instance comes from.
type Origin uint8

// The origins.
const (
	OriginCreated Origin = iota
	OriginRestored
	OriginMoved     // it has migrated here
	OriginReclaimed // it continues an instance of this host under a new claim
)

// beforeMessage calls that hook if another build is about to change the room.
func (r *room) beforeMessage(author compat.ID) {
	if author == r.host.builds.ID() || author == compat.Unknown || !r.durable() {
		return
	}
	if _, _, ended := r.actor.Ended(); ended || r.failed() != nil {
		return
	}
	if r.messages == nil {
		r.messages = new(exchange.State)
	}
	r.host.cfg.hooks.BeforeMessage(Loop{Instance{r}}, author, r.messages.IsNewAuthor(author))
}
