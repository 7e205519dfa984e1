package retention

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Reasons for keeping rooms that are old enough to delete. They are JSON keys in api.SavedRemoved.Kept, so they must
// not change.
const (
	keptLive       = "a host runs them"
	keptBusy       = "they have tasks or messages to finish"
	keptAlarm      = "they have alarms"
	keptUnreadable = "they can't be read here"
	keptCrashed    = "members were in them when their host ended: they count as unused from now on"
)

const (
	maxRemoved   = 32               // rooms that are copied and deleted in one step
	maxHolders   = 4096             // cached results of holderAlive
	defaultGrace = 30 * time.Second // for members of kinds that this program does not serve
)

// removal is one pass that deletes unused rooms. It is not safe for concurrent use.
type removal struct {
	service *Service
	cfg     *Config
	now     time.Time
	dryRun  bool
	command *api.Change // nil in a sweep; it has an ID once it is recorded
	// minUnused returns how long a room must have been unused to be deleted, or false to keep it.
	minUnused func(wire.RoomID) (time.Duration, bool)
	onRemove  func(kind string, bytes int64) // may be nil

	alive        map[snapshot.Holder]bool
	rooms, bytes int64            // deleted so far
	kept         map[string]int64 // by reason
}

func (s *Service) newRemoval(minUnused func(wire.RoomID) (time.Duration, bool)) *removal {
	return &removal{service: s, cfg: &s.cfg, now: s.cfg.Now(), minUnused: minUnused,
		alive: map[snapshot.Holder]bool{}, kept: map[string]int64{}}
}

// claimTime returns when a claim was made; slightly later if the store's clock was once ahead.
func claimTime(c snapshot.Claim) time.Time { return time.UnixMilli(int64(c.Epoch)) }

// holderAlive reports whether a holder may be running its rooms: its lease is alive, or gossip lists its process.
func (r *removal) holderAlive(ctx context.Context, h snapshot.Holder) (bool, error) {
	if lease.IsReleased(h) {
		return false, nil
	}
	if alive, known := r.alive[h]; known {
		return alive, nil
	}
	alive, err := r.cfg.Store.LeaseAlive(ctx, h)
	if err != nil {
		return false, err
	}
	if !alive && r.cfg.Peers != nil {
		alive = slices.ContainsFunc(r.cfg.Peers(), func(n *directory.Node) bool { return n.ID == lease.NodeOf(h) })
	}
	if len(r.alive) >= maxHolders {
		clear(r.alive)
	}
	r.alive[h] = alive
	return alive, nil
}

// page deletes the expired rooms of one page of a listing.
func (r *removal) page(ctx context.Context, page []snapshot.Entry) error {
	var old []snapshot.Entry
	for _, e := range page {
		if e.Closed || snapshot.IsAside(e.Claim.Room) {
			continue
		}
		unused, expires := r.minUnused(e.Claim.Room)
		if !expires || r.now.Sub(claimTime(e.Claim)) < unused {
			continue
		}
		if unused == 0 && e.Bytes > 0 { // saved by a build in which the kind was durable; a rollback needs it
			continue
		}
		alive, err := r.holderAlive(ctx, e.Holder)
		if err != nil {
			return fmt.Errorf("look up lease of %s: %w", e.Holder, err)
		}
		if alive {
			r.kept[keptLive]++
			continue
		}
		if old = append(old, e); len(old) == maxRemoved {
			if err := r.removeExpired(ctx, old); err != nil {
				return err
			}
			old = old[:0]
		}
	}
	return r.removeExpired(ctx, old)
}

// removeExpired loads rooms that have old claims and no live holder, and deletes those that have expired.
func (r *removal) removeExpired(ctx context.Context, old []snapshot.Entry) error {
	for batch := range snapshot.Batches(old) {
		if err := r.removeBatch(ctx, batch); err != nil {
			return err
		}
	}
	return nil
}

func (r *removal) removeBatch(ctx context.Context, old []snapshot.Entry) error {
	loaded, err := snapshot.LoadBatch(ctx, r.cfg.Store, old)
	if err != nil {
		return err
	}
	var closes []snapshot.CloseRequest
	var sizes []int64
	var doomed, closing []snapshot.LoadResult
	for i, l := range loaded {
		if l.Claim != old[i].Claim || l.Closed {
			continue // it changed after the listing
		}
		switch end, reason := r.expired(old[i], l); {
		case end == isClosed:
			closing = append(closing, l)
		case end == isDeleted:
			if !r.dryRun {
				unused, _ := r.minUnused(l.Claim.Room)
				if err := r.cfg.Host.KeepReceipts(ctx, l, unused); err != nil {
					return err
				}
			}
			closes = append(closes, snapshot.CloseRequest{Claim: l.Claim})
			sizes, doomed = append(sizes, old[i].Bytes), append(doomed, l)
		case reason != "":
			r.kept[reason]++
		}
	}
	if err := r.keepCopies(ctx, slices.Concat(doomed, closing)); err != nil {
		return err
	}
	if err := r.close(ctx, closes, sizes); err != nil {
		return err
	}
	for _, l := range closing {
		if !r.cfg.Host.Expire(ctx, l.Claim, func() { r.service.countRemoved(l.Claim.Room.Kind()) }) {
			break // the next sweep goes on
		}
	}
	return nil
}

// keepCopies keeps copies of rooms that are about to be deleted.
func (r *removal) keepCopies(ctx context.Context, doomed []snapshot.LoadResult) error {
	switch {
	case r.dryRun || len(doomed) == 0:
		return nil
	case r.command != nil:
		return r.cfg.Copies.BeforeRemoval(ctx, r.command, doomed)
	}
	return r.cfg.Copies.BeforeExpiry(ctx, r.cfg.Served, doomed)
}

func (r *removal) close(ctx context.Context, closes []snapshot.CloseRequest, sizes []int64) error {
	errs := make([]error, len(closes))
	if !r.dryRun && len(closes) > 0 {
		var err error
		if errs, err = r.cfg.Store.Close(ctx, closes); err != nil {
			return err
		}
	}
	for i, err := range errs {
		if err != nil {
			continue // it was claimed again
		}
		kind := closes[i].Claim.Room.Kind()
		r.rooms++
		r.bytes += sizes[i]
		if !r.dryRun {
			r.service.countRemoved(kind)
		}
		if r.onRemove != nil {
			r.onRemove(kind, sizes[i])
		}
	}
	return nil
}

// fate is what a removal does with a room.
type fate uint8

const (
	isKept    fate = iota
	isDeleted      // without a call of the game
	isClosed       // by a host that loads it
)

// expired decides the fate of a room that no host runs. If it is kept despite its age, reason explains why.
func (r *removal) expired(e snapshot.Entry, l snapshot.LoadResult) (_ fate, reason string) {
	unused, _ := r.minUnused(e.Claim.Room)
	kind := r.cfg.Served[e.Claim.Room.Kind()]
	if kind != nil && kind.Durability == rooms.None() {
		return isDeleted, "" // it ended with its host's crash
	}
	lastUsed := claimTime(e.Claim)
	content, saved, err := r.cfg.Host.Inspect(l)
	switch {
	case errors.Is(err, snapshot.ErrMissing): // the store lost its state, and no host has restored it
	case err != nil:
		return isKept, keptUnreadable
	case content.Unfinished:
		r.resumeTasks(l.Claim.Room)
		return isKept, keptBusy
	case !content.Alarm.IsZero():
		if content.Alarm.Before(r.now) {
			r.resumeTasks(l.Claim.Room)
		}
		return isKept, keptAlarm
	case e.Holder == lease.Idle:
	case len(content.Members) == 0 && len(l.Journal.Entries) == 0:
		if saved.After(lastUsed) {
			lastUsed = saved
		}
	case !lease.IsReleased(e.Holder): // its members may be reconnecting; the release restarts the period
		if !r.dryRun {
			r.cfg.Host.Release(l.Claim)
		}
		return isKept, keptCrashed
	case kind == nil:
		lastUsed = lastUsed.Add(defaultGrace)
	default:
		lastUsed = lastUsed.Add(kind.Grace)
	}
	switch isSweep := r.command == nil && !r.dryRun; {
	case r.now.Sub(lastUsed) < unused:
		return isKept, ""
	case !isSweep || err != nil || !content.HasLastWord(kind):
		return isDeleted, ""
	case content.LastTimer.After(r.now):
		return isKept, ""
	}
	return isClosed, ""
}

// resumeTasks starts a room with unfinished work, in case the store has lost its reminder.
func (r *removal) resumeTasks(id wire.RoomID) {
	if !r.dryRun && r.cfg.Kinds[id.Kind()] != nil {
		r.cfg.Host.ResumeTasks(id)
	}
}

// removeOne deletes one room that no host runs, regardless of when it was last used.
func (r *removal) removeOne(ctx context.Context, id wire.RoomID) error {
	all, err := r.cfg.Unsealed.Load(ctx, []wire.RoomID{id})
	if err != nil {
		return err
	}
	l := all[0]
	if l.Closed || l.Claim.Epoch == 0 {
		return snapshot.ErrNoRoom
	}
	alive, err := r.holderAlive(ctx, l.Holder)
	if err != nil {
		return err
	}
	if alive {
		return wire.Refuse(wire.CodeBadRequest, "room is running on "+lease.NodeOf(l.Holder).Name()+": use limpet close")
	}
	if all, err = r.cfg.Store.Load(ctx, []wire.RoomID{id}); err != nil {
		return err
	}
	if content, _, err := r.cfg.Host.Inspect(all[0]); err == nil && content.Unfinished {
		r.resumeTasks(id)
		return &wire.Error{Code: wire.CodeBusy, RetryMS: 1000, Text: "room has unfinished tasks: use limpet close to end it anyway"}
	}
	r.rooms, r.bytes = 1, int64(len(l.Data))
	if r.dryRun {
		return nil
	}
	if err := r.keepCopies(ctx, all); err != nil {
		return err
	}
	errs, err := r.cfg.Store.Close(ctx, []snapshot.CloseRequest{{Claim: l.Claim}})
	if err == nil {
		err = errs[0]
	}
	if errors.Is(err, snapshot.ErrFenced) {
		return &wire.Error{Code: wire.CodeBusy, RetryMS: 1000, Text: "room has just started again"}
	}
	if err != nil {
		return err
	}
	r.service.countRemoved(id.Kind())
	return nil
}
