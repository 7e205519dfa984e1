package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// A saved room ends when nobody has used it for long enough. Whoever removes it closes it under the claim that it had when
// it was looked at. Every start makes a new claim, so a room that somebody has come back to is never removed.
//
// A claim says who holds a room, not whether anybody is in it. So a host that unloads an empty room passes the claim to
// atRest. A room whose host died is judged by its checkpoint.

// rest lets go of the claim of a room that nobody is in and that is saved. It tries until the store answers.
func (h *Host) rest(c snapshot.Claim) {
	req := snapshot.HandOffRequest{Claim: c, Holder: atRest, Nonce: newNonce()}
	if last, ok := h.recentWrites.of(c.Room); ok && last.Claim == c { // the store may have lost it since
		req.Seq, req.Data, req.Journal = last.Seq, last.Data, last.Journal
	}
	h.running.Go(func() {
		for wait := claimRetry; ; wait = min(2*wait, maxClaimRetry) {
			ctx := h.runCtx()
			res, err := h.handOffs.ask(ctx, req)
			// A retry could fence a later claim that the store has lost. The rewriter releases a room whose write it has.
			if req.Seq > 0 || err == nil && !errors.Is(res.Err, snapshot.ErrUnknown) || ctx.Err() != nil { // then its lease ends
				return
			}
			sleep(ctx, wait)
		}
	})
}

// Why rooms that have not been used for long stay. Operators see these words.
const (
	keptLive       = "a host runs them"
	keptBusy       = "they have tasks to finish"
	keptUnreadable = "they can't be read here"
	keptCrashed    = "members were in them when their host ended: they count as unused from now on"
)

const loadMost = 32 // rooms loaded at once, to bound their memory

// removal ends rooms that nobody has used for long enough. One goroutine uses it.
type removal struct {
	host *Host
	now  time.Time
	dry  bool
	// unused returns for how long nobody may have used a room for it to be removed, and false if it is to stay.
	unused func(wire.RoomID) (time.Duration, bool)
	// removed is told of each room that is removed, unless it is nil.
	removed func(kind string, bytes int64)

	alive        map[snapshot.Holder]bool
	rooms, bytes int64
	kept         map[string]int64
}

func (h *Host) newRemoval(unused func(wire.RoomID) (time.Duration, bool)) *removal {
	return &removal{host: h, now: h.clock.At(time.Now()), unused: unused,
		alive: map[snapshot.Holder]bool{}, kept: map[string]int64{}}
}

// maxHolders bounds the holders that a removal remembers.
const maxHolders = 4096

// runs reports whether a room's holder may run it: its lease runs, or gossip knows its process.
func (r *removal) runs(ctx context.Context, of snapshot.Holder) (bool, error) {
	if released(of) {
		return false, nil
	}
	if alive, known := r.alive[of]; known {
		return alive, nil
	}
	alive, err := r.host.cfg.Store.LeaseAlive(ctx, of)
	if err != nil {
		return false, err
	}
	if !alive && r.host.cfg.Peers != nil {
		for _, n := range r.host.cfg.Peers() {
			alive = alive || n.ID == nodeOf(of)
		}
	}
	if len(r.alive) >= maxHolders {
		clear(r.alive)
	}
	r.alive[of] = alive
	return alive, nil
}

// page removes what can go of a page of rooms.
func (r *removal) page(ctx context.Context, page []snapshot.Entry) error {
	var old []snapshot.Entry
	for _, e := range page {
		if e.Closed || snapshot.IsAside(e.Claim.Room) {
			continue
		}
		unused, ends := r.unused(e.Claim.Room)
		if !ends || r.now.Sub(epochTime(e.Claim)) < unused {
			continue
		}
		if unused == 0 && e.Bytes > 0 { // an earlier build saved it, whose kind had durability: going back must find it
			continue
		}
		runs, err := r.runs(ctx, e.Holder)
		if err != nil {
			return fmt.Errorf("look up the lease of %s: %w", e.Holder, err)
		}
		if runs {
			r.kept[keptLive]++
			continue
		}
		if old = append(old, e); len(old) == loadMost {
			if err := r.look(ctx, old); err != nil {
				return err
			}
			old = old[:0]
		}
	}
	return r.look(ctx, old)
}

// look loads rooms that are old enough and that no host runs, and closes those that can go.
func (r *removal) look(ctx context.Context, old []snapshot.Entry) error {
	if len(old) == 0 {
		return nil
	}
	ids := make([]wire.RoomID, len(old))
	for i, e := range old {
		ids[i] = e.Claim.Room
	}
	loaded, err := r.host.cfg.Store.Load(ctx, ids)
	if err != nil {
		return err
	}
	var closes []snapshot.CloseRequest
	var sizes []int64
	for i, l := range loaded {
		if l.Claim != old[i].Claim || l.Closed {
			continue // somebody has come back to it
		}
		switch goes, why := r.judge(old[i], l); {
		case goes:
			if unused, _ := r.unused(l.Claim.Room); unused < receiptsFor && !r.dry {
				if err := r.host.archives.writeStored(ctx, l); err != nil {
					return err
				}
			}
			closes = append(closes, snapshot.CloseRequest{Claim: l.Claim})
			sizes = append(sizes, old[i].Bytes)
		case why != "":
			r.kept[why]++
		}
	}
	return r.close(ctx, closes, sizes)
}

func (r *removal) close(ctx context.Context, closes []snapshot.CloseRequest, sizes []int64) error {
	words := make([]error, len(closes))
	if !r.dry && len(closes) > 0 {
		var err error
		if words, err = r.host.cfg.Store.Close(ctx, closes); err != nil {
			return err
		}
	}
	for i, word := range words {
		if word != nil {
			continue // somebody has come back to it
		}
		r.rooms++
		r.bytes += sizes[i]
		if !r.dry {
			r.host.keeper.removed(closes[i].Claim.Room.Kind())
		}
		if r.removed != nil {
			r.removed(closes[i].Claim.Room.Kind(), sizes[i])
		}
	}
	return nil
}

// judge decides about a room that no host runs.
func (r *removal) judge(e snapshot.Entry, l snapshot.LoadResult) (goes bool, why string) {
	unused, _ := r.unused(e.Claim.Room)
	kind := r.host.versions.kinds[e.Claim.Room.Kind()]
	if kind != nil && kind.Durability == rooms.None() {
		return true, "" // a crash has ended it
	}
	used := epochTime(e.Claim)
	look, saved, err := lookInto(l)
	switch {
	case errors.Is(err, snapshot.ErrMissing): // the store has lost its state, which nobody has brought back
	case err != nil:
		return false, keptUnreadable
	case look.Unfinished:
		r.lookAfter(l.Claim)
		return false, keptBusy
	case e.Holder == atRest:
	case len(look.Members) == 0 && len(l.Journal.Entries) == 0:
		used = later(used, saved)
	case !released(e.Holder): // they may be on their way back
		r.release(l.Claim)
		return false, keptCrashed
	default:
		used = used.Add(graceOf(kind))
	}
	return r.now.Sub(used) >= unused, ""
}

// graceOf is how long members of a kind may stay away. kind is nil if it is not served here.
func graceOf(kind *rooms.Kind) time.Duration {
	if kind == nil {
		return 30 * time.Second
	}
	return kind.Grace
}

// release has a room whose host has died count as unused from now on.
func (r *removal) release(c snapshot.Claim) {
	if r.dry {
		return
	}
	h := r.host
	h.running.Go(func() {
		ctx, cancel := context.WithTimeout(h.runCtx(), batchWithin)
		defer cancel()
		if err := h.releaseClaim(ctx, c); err != nil {
			h.log.Debug().Err(err).Str("room", string(c.Room)).Msg("claim of a dead host is not released yet")
		}
	})
}

// lookAfter starts a room that has something to finish: the store may have forgotten to remind anybody of it.
func (r *removal) lookAfter(c snapshot.Claim) {
	m := r.host.reminders
	if r.dry || r.host.kinds[c.Room.Kind()] == nil {
		return
	}
	select {
	case m.slots <- struct{}{}:
		r.host.running.Go(func() {
			defer func() { <-m.slots }()
			_ = m.start(r.host.runCtx(), c.Room) // it is logged, and the next look tries again
		})
	default: // the next look comes to it
	}
}

// lookInto reads a stored room without its kind's code. A room that was never saved is empty.
func lookInto(l snapshot.LoadResult) (look actor.Look, saved time.Time, err error) {
	if l.Err != nil {
		return look, saved, l.Err
	}
	if l.Data == nil {
		return look, saved, nil
	}
	_, state, err := snapshot.Decode(l.Data, l.Claim.Room.Kind(), 0)
	if err != nil {
		return look, saved, err
	}
	saved, body, err := openState(state)
	if err == nil {
		look, err = actor.LookInto(body)
	}
	return look, saved, err
}

// holderName is what operators call a holder.
func holderName(h snapshot.Holder) string { return directory.NodeID(nodeOf(h)).Name() }

// removeOne removes one room that no host runs, however long it has not been used.
func (r *removal) removeOne(ctx context.Context, id wire.RoomID) error {
	all, err := snapshot.Unsealed(r.host.cfg.Store).Load(ctx, []wire.RoomID{id})
	if err != nil {
		return storedRefusal(err)
	}
	l := all[0]
	if l.Closed || l.Claim.Epoch == 0 {
		return storedRefusal(snapshot.ErrNoRoom)
	}
	runs, err := r.runs(ctx, l.Holder)
	if err != nil {
		return storedRefusal(err)
	}
	if runs {
		return wire.Refuse(wire.CodeBadRequest, holderName(l.Holder)+" runs the room: limpet close ends it")
	}
	if all, err = r.host.cfg.Store.Load(ctx, []wire.RoomID{id}); err != nil {
		return storedRefusal(err)
	}
	if look, _, err := lookInto(all[0]); err == nil && look.Unfinished {
		r.lookAfter(l.Claim)
		return &wire.Error{Code: wire.CodeBusy, RetryMS: 1000, Text: "the room has tasks to finish: limpet close ends it all the same"}
	}
	r.rooms, r.bytes = 1, int64(len(l.Data))
	if r.dry {
		return nil
	}
	words, err := r.host.cfg.Store.Close(ctx, []snapshot.CloseRequest{{Claim: l.Claim}})
	if err == nil {
		err = words[0]
	}
	if errors.Is(err, snapshot.ErrFenced) {
		return &wire.Error{Code: wire.CodeBusy, RetryMS: 1000, Text: "somebody has just come back to the room"}
	}
	if err != nil {
		return storedRefusal(err)
	}
	r.host.keeper.removed(id.Kind())
	return nil
}
