package engine

import (
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/creator"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/actor/panics"
	"github.com/limpet-games/limpet/rooms/internal/engine/mailbox"
	"github.com/limpet-games/limpet/rooms/internal/engine/meter"
	"github.com/limpet-games/limpet/rooms/internal/engine/tasks"
	"github.com/limpet-games/limpet/rooms/internal/save"
	"github.com/limpet-games/limpet/rooms/internal/save/envelope"
	"github.com/limpet-games/limpet/snapshot"
)

// load creates an instance from the result of a claim.
func (h *Host) load(k rooms.Kind, g grant) (*room, error) {
	from, err := h.storedState(k, g)
	if err != nil {
		return nil, err
	}
	return h.newRoom(k, g, from)
}

// storedState returns the state in the result of a claim.
func (h *Host) storedState(k rooms.Kind, g grant) (startState, error) {
	if g.Damage != nil {
		return startState{}, g.Damage
	}
	if g.Data == nil {
		return startState{journal: g.Journal, progress: g.progress, made: g.made, request: g.request}, nil
	}
	c, err := envelope.Open(k.Name, g.Data, g.Journal)
	if err != nil {
		return startState{}, err
	}
	if c.Incarnation != g.Claim.Incarnation {
		return startState{}, fmt.Errorf("checkpoint is of incarnation %d, want %d", c.Incarnation, g.Claim.Incarnation)
	}
	return startState{
		body: c.Body, at: c.At.Add(time.Millisecond), age: max(0, h.clock.At(time.Now()).Sub(c.At)), // At is truncated to milliseconds
		seq: c.Seq, version: c.StateVersion, journal: c.Journal, progress: g.progress,
	}, nil
}

// startState is the initial state of a new instance.
type startState struct {
	body           []byte    // of the checkpoint; nil if nothing was saved
	at             time.Time // the room's clock at the checkpoint; zero if unknown or in migrationState
	age            time.Duration
	seq            uint64        // of its saves
	version        uint32        // of its state
	migrationState []byte        // of the live instance that it replaces
	successor      bool          // that instance ran in this process
	maxTransit     time.Duration // maximum time that migrationState can have been in flight; 0 if unknown
	journal        snapshot.Journal
	progress       *progress       // of the recovery from journal; may be nil
	made           directory.Made  // of a room that is created
	request        creator.Request // likewise
}

// newRoom creates an instance without running its loop. It decodes the state and calls the handler's Start.
func (h *Host) newRoom(k rooms.Kind, g grant, from startState) (*room, error) {
	now := time.Now()
	p, err := h.prepare(k, g.Claim, from, now)
	if err != nil {
		return nil, err
	}
	if len(p.lost) > 0 && from.migrationState == nil {
		err = h.passToReader(g.Claim, p.actor.SavedBy())
		from.progress.note()
	}
	if err != nil {
		return nil, err
	}
	return h.begin(k, g, p, from, now)
}

// callFailedError means that a start failed in a call, such as an overdue timer, that the next start skips.
type callFailedError struct{ error }

func (e callFailedError) Unwrap() error { return e.error }

// maxFailedCalls is the maximum number of calls that one start skips. After a few of one method, all are skipped.
const maxFailedCalls = 16

// loadWithoutFailedCalls retries load while it fails in calls that can be skipped.
func (h *Host) loadWithoutFailedCalls(k rooms.Kind, g grant) (*room, error) {
	for failed := 0; ; failed++ {
		r, err := h.load(k, g)
		if failed == maxFailedCalls || !errors.As(err, new(callFailedError)) {
			return r, err
		}
		countFailure(h.Calls, g.Claim.Room, "failed", err)
		h.Supervisor.failures.panics.Add(1)
		ev := h.log.Error().Err(err).Str("room", string(g.Claim.Room))
		if p, ok := errors.AsType[*panics.Error](err); ok {
			ev.Str("at", p.At()).Bytes("stack", p.Stack)
		}
		ev.Msg(reason.LogRoomFailed)
	}
}

// prepared is a room whose code has not run yet.
type prepared struct {
	actor *actor.Room
	calls *callWatch
	bytes int // of its checkpoint
	lost  game.Losses
	moved *MovedState // see holdMoved
}

// prepare decodes a room's state, without running the room's code.
func (h *Host) prepare(k rooms.Kind, c snapshot.Claim, from startState, now time.Time) (p prepared, err error) {
	defer recovered(&err)
	p.calls, p.bytes = new(callWatch), len(from.body)
	p.calls.CountIn(h.metrics.kinds[k.Name].handlers)
	kind := h.kinds[k.Name]
	p.actor, err = actor.Prepare(actor.Config{
		Kind: kind, Room: c.Room, Incarnation: c.Incarnation, Epoch: c.Epoch, Labels: from.made.Labels,
		Settings: from.made.Settings, Request: from.made.ID, Access: from.request.Access(), ByMessage: from.request.ByMessage(),
		Creator: actor.Creator{Member: from.made.Creator.Member, Player: from.made.Creator.Player},
		Host:    string(h.cfg.Node), Log: slog.New(zerolog.NewSlogHandler(h.log.Hook(tag{room: c.Room}))), Seed: seed(),
		Saved: from.body, Age: from.age, Time: timer.Later(h.clock.At(now),
			from.at), MigrationState: from.migrationState, MaxTransit: from.maxTransit, Poisoned: h.Supervisor.quarantine.PoisonOf(c.Room),
		StateVersion: from.version, Writes: func() uint32 { return h.Versions.Written(*kind) },
		Journal: from.journal.Entries, JournalBase: from.journal.Base, Progress: from.progress.note,
		Cooldowns: h.Supervisor.quarantine.CooldownsOf(c.Room), Survived: h.survivalReporter(kind, c.Room),
		Rewind: h.Supervisor.quarantine.RewindOf(c.Room), Aliases: &h.metrics.kinds[k.Name].aliases,
		Calls: &p.calls.Calls, PerUser: h.Versions.PerUser, HasCodes: h.Versions.HasCodes, Build: h.Supervisor.quarantine.Build(),
		WasStored: from.seq > 0, Lost: &p.lost, Builds: h.builds, Tables: h.GameTables,
		HidesOutages: h.cfg.Nodes != nil, Pulses: h.cfg.Nodes != nil,
	}, now)
	p.moved = h.holdMoved(k, c, from, len(p.lost) > 0)
	return p, err
}

func recovered(err *error) {
	if v := recover(); v != nil {
		*err = fmt.Errorf("panic: %v\n%s", v, debug.Stack())
	}
}

// start is like begin, but gives up after startTimeout.
func (h *Host) start(k rooms.Kind, g grant, p prepared, from startState, now time.Time) (*room, error) {
	return h.runWithTimeout(nil, func() (*room, error) { return h.begin(k, g, p, from, now) })
}

// begin creates an instance from a prepared room, and calls the handler's Start.
func (h *Host) begin(k rooms.Kind, g grant, p prepared, from startState, now time.Time) (r *room, err error) {
	defer recovered(&err)
	a := p.actor
	p.calls.Watch(a, h.cfg.Isolated.Take(string(g.Claim.Room)))
	defer func() {
		if r == nil {
			p.calls.ReleaseSlot()
		}
	}()
	if err := a.Begin(g.Claim.Epoch, now); err != nil {
		if call, ok := a.Calls().FailedAtStart(); ok {
			h.Supervisor.quarantine.Blame(g.Claim.Room, call)
			err = callFailedError{err}
		}
		return nil, err
	}
	if err := h.beforeStart(g, p, from); err != nil {
		return nil, err
	}
	r = &room{
		host: h, id: g.Claim.Room, kind: h.kinds[k.Name], claim: g.Claim, holder: g.Lease,
		metrics: h.metrics.kinds[k.Name],
		box:     mailbox.New[event, inputSender](&h.table.queue, k.Mailbox, h.cfg.MailboxBytes, k.MaxMembers),
		done:    make(chan struct{}),
		ports:   map[*port]struct{}{},
		began:   now, actor: a, calls: p.calls, stats: meter.New(a.Calls().Measures()),
	}
	if a.WaitingTasks() > 0 || len(k.Tasks) > 0 {
		r.tasks = new(tasks.Set)
	}
	hadReminder := r.tasks != nil || a.Needs().Unsettled || a.Lifetime().Lasting() || a.Origin().FollowsCleanStop() && a.Roster().Len() > 0
	if hadReminder && (!g.Created || from.body != nil) { // a previous instance may have left it
		r.reminded.MayBeStale()
	}
	r.calls.lag.Slept(h.Health.Suspended()) // that was before its time
	if from.body != nil || len(from.journal.Entries) > 0 {
		r.origin, r.restoredAge = OriginRestored, from.age
	}
	r.createdBy = from.made.By
	r.save.Init(h.saves, now, save.Instance{
		Claim: &r.claim, Room: a, Owner: r, Wake: r.box.Wake,
		Seq: from.seq, Bytes: p.bytes, StoredBytes: cmp.Or(len(g.Data), len(from.body)), Journal: from.journal,
	})
	if why := a.Recovery().Diverged(); why != "" {
		r.metrics.diverged.Inc()
		h.Supervisor.replays.report(r.id, a.Recovery().Writer(), why)
	}
	if k.Durability.Journaled() {
		r.status.durable = new(durableListing)
	}
	r.box.Connect(&r.timer, h.cfg.Alarms) // the first step arms it
	return r, nil
}

func seed() uint64 {
	var b [8]byte
	rand.Read(b[:])
	return binary.BigEndian.Uint64(b[:])
}
