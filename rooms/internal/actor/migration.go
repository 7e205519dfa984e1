package actor

import (
	"fmt"
	"math"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
)

// Pack returns the state that accompanies a checkpoint in a live migration: the resume log, the connected members, and the
// positions from which the next instance continues. It does not modify the room, which can keep running if the migration fails.
func (r *Room) Pack(now time.Time) ([]byte, error) { return r.pack(now, math.MaxInt, false) }

// PackUnsaved is like Pack, for a checkpoint that is not written to the store. It also records which inputs are not yet
// durable, and includes only the newest logBytes of the resume log.
func (r *Room) PackUnsaved(now time.Time, logBytes int) ([]byte, error) {
	return r.pack(now, logBytes, true)
}

func (r *Room) pack(now time.Time, logBytes int, unsaved bool) ([]byte, error) {
	e := &r.env
	if e.Failure != nil {
		return nil, e.Failure
	}
	b := checkpoint.Migration{Format: checkpoint.MigrationFormat, Base: e.Base, Floor: e.Seq, Now: e.Clock.At(now).UnixNano()}
	if !e.Kind.Durability.Journaled() {
		b.Tick, b.Skipped, b.Past = e.Ticks.Due.UnixNano(), e.Ticks.Left, e.Lineage.With(e.EventEpoch, e.Seq)
	}
	r.members.Pack(&b, now, logBytes, unsaved)
	out, err := codec.Encoding.Marshal(b)
	if err != nil {
		return nil, fmt.Errorf("pack room %s: %w", e.Room, err)
	}
	return out, nil
}

// unpack loads the result of Pack, after the checkpoint from the same moment has been restored.
func (r *Room) unpack(p []byte) error {
	e, from := &r.env, r.from
	b, err := checkpoint.DecodeMigration(p)
	if err != nil {
		return err
	}
	e.Base = b.Base
	if e.Origin == env.Moved { // otherwise the checkpoint had these
		e.Lineage = b.Past.Trimmed()
		if b.Tick != 0 {
			e.Ticks.Due, e.Ticks.Left = time.Unix(0, b.Tick), max(0, b.Skipped)
		}
	}
	if b.Now != 0 { // the clock continues from there, and the hosts' clocks only estimate how long the migration took
		packed := time.Unix(0, b.Now)
		way := max(0, from.Time.Sub(packed))
		if from.MaxTransit > 0 {
			way = min(way, from.MaxTransit)
		}
		from.outage.DownSince = packed
		e.Clock.Set(e.Clock.HostTime(from.Time), packed.Add(way))
		if e.Origin == env.Moved { // otherwise the next journal entry advances it
			e.Clock.Now = e.Clock.Wall
		}
	}
	return r.members.Unpack(b)
}

// continueMoved resumes a journaled room after a live migration, which leaves nothing to replay.
func (r *Room) continueMoved(now time.Time) error {
	r.env.Commit.SetJournaling(r.env.Kind.Durability.Journaled()) // this build may have removed the journal
	r.env.Clock.Start(now)
	paused := r.continueEpoch()
	if !paused {
		r.members.Out.AwaitFollowers()
	}
	r.resume(rooms.Start{Why: rooms.Moved})
	if paused {
		r.outage.BeginWait(&r.from.outage)
	}
	return r.env.Failure
}

// ReadyToMove asks the handler whether the room is ready to migrate. left is how much longer it may delay. It returns true if
// the handler is not a rooms.Drainer or cannot be called.
func (r *Room) ReadyToMove(now time.Time, left time.Duration) bool {
	d, asks := r.calls.Game.Handler.(rooms.Drainer)
	return !asks || !r.beginEvent(now) || !r.env.Runs() || r.calls.Drain(d, left)
}
