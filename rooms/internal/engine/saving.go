package engine

import (
	"context"
	"errors"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/claim"
	"github.com/limpet-games/limpet/rooms/internal/engine/storehealth"
	"github.com/limpet-games/limpet/rooms/internal/save"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// This file connects a room to package save, which decides what is written to the store, and when.

// newSaves returns the service that saves the host's rooms.
func (h *Host) newSaves() *save.Service {
	cfg, writer := &h.cfg, h.cfg.Writer
	writer.OnState = h.Health.SavesAnswered
	return save.New(save.Config{
		Store: cfg.Store, Kinds: h.kinds, Writer: writer, CheckpointBytes: cfg.CheckpointBytes,
		Rewrites: h.rewrites, RepeatDelay: storehealth.BeatInterval(cfg.LeaseTTL),
		Repeat: func(id wire.RoomID) {
			if r := h.table.find(id); r != nil {
				r.save.RequestRepeat()
				r.box.Wake()
			}
		},
		RepeatAll: func() {
			for _, r := range h.table.all() {
				r.post(event{kind: evSaveAgain})
			}
		},
		Clock:        h.clock.At,
		StateVersion: func(k *rooms.Kind) uint32 { return h.Versions.Written(*k) },
		Rejected: func(id wire.RoomID, err error) {
			countFailure(h.Calls, id, "could not be saved", err)
			h.Supervisor.failures.refused.Add(1)
		},
		Go: h.table.running.Go, Log: h.log, Metrics: cfg.Metrics,
	})
}

func (r *room) durable() bool { return r.kind.Durability != rooms.None() }

var _ save.Owner = (*room)(nil)

// savedWell is the data of an evSaved without an error. It is never changed.
var savedWell = &eventData{}

// PostSaved implements save.Owner.
func (r *room) PostSaved(err error) {
	data := savedWell
	if err != nil {
		data = &eventData{err: err}
	}
	r.post(event{kind: evSaved, eventData: data})
}

// StoreDown implements save.Owner.
func (r *room) StoreDown() bool {
	health := r.host.Health
	if !health.Down() {
		return false
	}
	return health.DownFor(r.id) || (r.AwaitsReminder() && health.Shards().HasReminder(r.id))
}

// AnnounceAcks implements save.Owner.
func (r *room) AnnounceAcks(now time.Time, running bool) {
	if r.out.Len() == 0 || !r.host.lease.Valid() {
		r.actor.StoreRunning(now, running)
		return
	}
	// This notice does not depend on the journal, and must not wait for the store.
	held := r.out
	r.out = outputBox{}
	r.actor.StoreRunning(now, running)
	r.flush()
	r.out = held
}

// heed acts on what a response of the store says about the claim. An error ends the instance.
func (r *room) heed(v save.Verdict) error {
	switch v {
	case save.Fenced:
		if r.claimed.On(r.id, claim.Fenced) == claim.Stop {
			return errFenced
		}
	case save.Lost:
		r.reclaim(0)
	}
	return nil
}

// readJournal handles the store's responses to the journal's writes. An error ends the instance.
func (r *room) readJournal(now time.Time) error {
	verdict, owedSince := r.save.ReadJournal(now, &r.out)
	r.host.Supervisor.lag.JournalLate(r.id, &r.status, owedSince, now)
	return r.heed(verdict)
}

// journalTimeout is how long a room waits for its journal before a migration or handover.
const journalTimeout = time.Second

// awaitJournal pauses the room until all entries are durable, so that none is in flight when the claim is transferred,
// and until their Durable callbacks have run, because a checkpoint cannot contain them. An error in stays prevents the
// migration; an error in over ends the instance.
func (r *room) awaitJournal() (stays, over error) {
	if !r.save.HasJournal() {
		return nil, nil
	}
	defer r.box.Wake() // other wake-ups are handled later
	late := time.NewTimer(journalTimeout)
	defer late.Stop()
	for {
		if err := r.readJournal(time.Now()); err != nil {
			return nil, err
		}
		r.save.FlushJournal()
		switch {
		case r.failed() != nil:
			return nil, r.failed()
		case !r.save.JournalIsStored() || !r.HoldsClaim():
			return errors.New("room's journal is not in the store"), nil
		case r.save.JournalIsDrained():
			return nil, nil
		}
		select {
		case <-r.box.Ready():
		case <-late.C:
			return errors.New("timed out writing the room's journal"), nil
		case <-r.ctx.Done():
			return nil, context.Cause(r.ctx)
		}
	}
}

// storeFirst stores a new room before it goes live.
func (r *room) storeFirst(req snapshot.SaveRequest) error {
	ctx, cancel := context.WithTimeout(r.host.table.runCtx(), storeTimeout)
	defer cancel()
	r.remind(time.Now()) // for what Start and Configure have begun
	err := r.reminded.Wait(ctx)
	if err == nil {
		err = r.save.StoreFirst(req, storeTimeout)
	}
	if err != nil {
		r.log().Warn().Err(err).Msg("failed to store new room")
		return &wire.Error{Code: wire.CodeUnavailable, RetryMS: 500, Text: "failed to store the new room"}
	}
	return nil
}

// lastSave stores a room that stops, and waits for the result.
func (r *room) lastSave(c snapshot.Claim) error {
	if r.host.Health.Bypassed() {
		return errors.New("store is unreachable")
	}
	return r.save.SaveLast(c, r.host.cfg.SaveTimeout, r.host.claims.Recent)
}
