package actor

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/creator"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/outage"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// loading is what a room starts from.
type loading struct {
	Config
	stored journal.Stored // the checkpoint and the journal of Config, with the results applied
	unfit  error          // why those cannot be used
	outage outage.Start
}

func (l *loading) progress() {
	if l.Progress != nil {
		l.Progress()
	}
}

// New starts a room: it restores the state, if any, and calls Start. It returns an error if the state cannot be loaded or the
// handler panics.
func New(cfg Config, now time.Time) (*Room, error) {
	r, err := Prepare(cfg, now)
	if err == nil {
		err = r.Begin(cfg.Epoch, now)
	}
	if err != nil {
		return nil, err
	}
	return r, nil
}

// Prepare creates a room and restores its state, without starting the handler. Call Begin next.
func Prepare(cfg Config, now time.Time) (*Room, error) {
	if cfg.Time.IsZero() {
		cfg.Time = now.Round(0)
	}
	from := &loading{Config: cfg, stored: journal.Stored{Body: cfg.Saved, Version: cfg.StateVersion, Entries: cfg.Journal, Base: cfg.JournalBase}}
	if showsEvents := cfg.Offline && cfg.Trace != nil; !showsEvents {
		from.unfit = from.stored.Fold(cfg.Progress)
	}
	hasEntries := len(from.stored.Entries) > 0
	from.outage = outage.Start{Age: cfg.Age, DownSince: cfg.DownSince, Rewind: cfg.Rewind, HasJournal: hasEntries}
	r := &Room{from: from, rare: &noRareParts, env: env.Env{
		Kind: cfg.Kind, Room: cfg.Room, Incarnation: cfg.Incarnation, Epoch: cfg.Epoch, Log: cfg.Log,
		Host: env.Host{
			Name: cfg.Host, Build: cfg.Build, Builds: cfg.Builds, PerUser: cfg.PerUser, Writes: cfg.Writes, Aliases: cfg.Aliases,
			HasCodes: cfg.HasCodes, RepeatableCodes: cfg.RepeatableCodes,
		},
		Origin: env.OriginOf(nil, cfg.MigrationState != nil, hasEntries), // until restore has read a checkpoint
		Commit: commit.New(cfg.Kind.Durability.Interval() > 0, from.stored.Base),
		Source: game.NewSource(cfg.Seed),
	}}
	if r.env.Log == nil {
		r.env.Log = discard()
	}
	r.env.Rand, r.env.Clock.Now = rand.New(r.env.Source), cfg.Time
	r.env.Clock.Set(now, cfg.Time)
	if err := r.load(); err != nil {
		return nil, fmt.Errorf("start room %s: %w", cfg.Room, err)
	}
	return r, nil
}

func discard() *slog.Logger { return slog.New(slog.DiscardHandler) }

// load creates the handler and the parts, and restores the saved state.
func (r *Room) load() error {
	e, from := &r.env, r.from
	if err := r.openParts(&from.Config); err != nil {
		return err
	}
	if e.Kind.Durability.Journaled() || len(from.stored.Entries) > 0 || from.stored.Folded {
		build := from.Build
		if from.Offline {
			build = ""
		}
		r.openJournal(build)
	}
	if from.stored.Body == nil {
		r.seating.InitLabels(maps.Clone(from.Labels))
		r.seating.SetAccess(from.Access)
		if from.ByMessage && creator.ByMessage(e.Kind) && len(e.Kind.Names) == 0 {
			r.seating.AwaitMessage()
		}
	} else if err := r.restore(from.stored.Body); err != nil {
		return fmt.Errorf("restore checkpoint: %w", err)
	}
	if e.Origin.Migrated() {
		if err := r.unpack(from.MigrationState); err != nil {
			return fmt.Errorf("load migration state: %w", err)
		}
	}
	// A replay must skip the same calls as the original, so a room that has one ahead pardons them after it.
	if from.Offline || e.Origin == env.RecoveredFromJournal || (len(from.stored.Entries) > 0 && !e.Origin.Migrated()) {
		r.calls.Poison.AddNoted(from.Poisoned)
	} else {
		r.pardon()
	}
	savesOnlyChanges := e.Commit.Checkpointed() && !e.Ticks.On
	r.outage.Configure(from.HidesOutages, from.Pulses && r.calls.Recovers() && savesOnlyChanges)
	e.Commit.Restored()
	return r.resumeResults()
}

// pardon lets the calls run again that were skipped for good because of another build.
func (r *Room) pardon() {
	var writer *string
	if r.recovery != nil {
		writer = new(r.recovery.Writer())
	}
	r.calls.Poison.Pardon(r.from.Poisoned, r.from.Build, writer)
}

// maxSeq limits a restored sequence number, so that incrementing it cannot overflow.
const maxSeq wire.Seq = 1 << 60

// restore loads the body of a checkpoint.
func (r *Room) restore(body []byte) error {
	e, from := &r.env, r.from
	b, err := checkpoint.Decode(body)
	if err != nil {
		return err
	}
	if b.Seq > maxSeq {
		return fmt.Errorf("sequence %d is out of range", b.Seq)
	}
	if err := e.Source.UnmarshalBinary(b.Rand); err != nil {
		return err
	}
	e.Origin = env.OriginOf(b, from.MigrationState != nil, len(from.stored.Entries) > 0)
	e.Seq, e.Base, from.outage.Presence = b.Seq, stream.Origin{Epoch: b.Epoch, Seq: b.Seq}, b.Presence
	r.ending.Restore(b)
	if err := r.members.Restore(b); err != nil {
		return err
	}
	e.RestoreLive(b)
	err = r.seating.Restore(b)
	r.eachPart(b, func(p part.Part) {
		if err == nil {
			err = p.Restore(b)
		}
	})
	if err != nil {
		return err
	}
	if err := r.calls.Restore(b); err != nil {
		return err
	}
	if from.Offline {
		r.encoder.NoteAliases(b.Aliases)
	}
	neverSaved := e.Kind.Durability == rooms.None() && (!e.Origin.Migrated() || from.WasStored)
	from.Lost.AddUnused(&r.calls.Game, b, neverSaved)
	state, version, missed := game.StateIn(b, e.Kind.StateVersion, from.stored.Version)
	unread, err := r.calls.Game.Load(e.Kind, state, version)
	from.Lost.Add(e.Kind, append(missed, unread...)...)
	return err
}

// Begin starts a prepared room in the given epoch, and releases its Config. It returns an error if the handler panics or
// rejects its settings, or if the replay fails.
func (r *Room) Begin(epoch wire.Epoch, now time.Time) (err error) {
	r.env.Epoch, r.members.Out.Epoch = epoch, epoch
	switch r.env.Origin {
	case env.Created, env.Reloaded, env.Rewound, env.Moved:
		err = r.startAnew(now)
	case env.MovedWithJournal:
		err = r.continueMoved(now)
	default:
		err = r.recoverJournal(now)
	}
	if err != nil {
		return fmt.Errorf("start room %s: %w", r.env.Room, err)
	}
	if !r.outage.Waits() { // nothing would end a stored hold
		r.outage.Reset()
	}
	r.from = nil
	return nil
}

// startAnew starts a room that continues no journal.
func (r *Room) startAnew(now time.Time) error {
	e, from := &r.env, r.from
	e.Commit.SetJournaling(e.Kind.Durability.Journaled() && !from.Offline)
	e.Clock.Start(now)
	entry := journal.Entry{Kind: journal.Start, Flag: e.Origin != env.Created, Age: from.Age, Seed: from.Seed, Epoch: e.Epoch}
	if e.Origin == env.Created {
		entry.Labels = r.seating.Labels()
	}
	paused := r.outage.StartsPaused(&from.outage)
	if paused {
		entry.Seed = outage.PausedStart
	}
	e.Record(entry)
	if e.Origin != env.Moved { // a migration does not restart grace periods
		r.members.MoveGraces(func(time.Time) time.Time { return e.Clock.Now })
	}
	r.succeedEpoch(e.Epoch)
	e.Ticks.Open(e.Clock.Now, e.Room, e.Kind.TickRate)
	r.members.Out.AwaitFollowers()
	r.start(from.Age, paused)
	switch {
	case paused:
		r.outage.BeginWait(&from.outage)
	case e.Failure != nil || e.Origin != env.Created:
	case from.Creator.Member != 0:
		return r.commands.Create(link{r}, r.members.New(from.Creator.Member, member.NewIdentity(from.Creator.Player, nil, "")), from.Settings)
	case len(from.Settings) > 0 || from.Request != (wire.Instance{}):
		return r.commands.Configure(link{r}, from.Request, from.Settings)
	}
	return e.Failure
}

// start calls Start, and runs the timers that are due. If paused is set, it follows an outage. A replay repeats it.
func (r *Room) start(age time.Duration, paused bool) {
	e := &r.env
	if paused {
		r.outage.StartPaused(&r.from.outage, age)
	} else {
		r.outage.Reset()
	}
	if e.Closed() {
		return
	}
	why := rooms.Start{Why: rooms.Created}
	if e.Origin.HasCheckpoint() {
		why = rooms.Start{Why: rooms.Restored, Age: age}
	}
	if e.Origin.Migrated() {
		why = rooms.Start{Why: rooms.Moved}
	}
	r.calls.Start(why)
	showsSpectatorsState := r.rare.spectating != nil && e.Share != nil
	if why.Why == rooms.Restored && showsSpectatorsState && e.Failure == nil {
		r.members.Out.Feed.Backdate(age, func() { e.Share.Update(false) })
	}
	r.runTimers()
}

// succeedEpoch ends the current epoch and starts the next one.
func (r *Room) succeedEpoch(next wire.Epoch) {
	r.env.Succeed(next)
	r.members.Transit.In.RenewNewcomers(r.env.Clock.Now, true) // their clients may have had to wait
}

// continueEpoch begins the epoch of a room that continues its predecessor's journal, and reports whether it is paused.
func (r *Room) continueEpoch() (paused bool) {
	begin := func() {
		r.env.Record(journal.Entry{Kind: journal.Moved, Epoch: r.env.Epoch})
		r.succeedEpoch(r.env.Epoch)
	}
	paused = r.outage.StartsPaused(&r.from.outage)
	if paused {
		r.outage.ContinuePaused(&r.from.outage, begin)
	} else {
		begin()
	}
	return paused
}

// resume calls Start in an instance that continues its predecessor's journal.
func (r *Room) resume(why rooms.Start) {
	switch e := &r.env; {
	case !e.Closed():
		e.Record(journal.Entry{Kind: journal.Resume, Flag: why.Why == rooms.Moved, Data: binary.BigEndian.AppendUint64(nil, uint64(why.Age))})
		r.calls.Start(why)
	case r.ending.OwesStop():
		e.Failure = cmp.Or(e.Failure, r.calls.StartReplayed())
	}
}
