package engine

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Bounds of the writes that are kept. The oldest goes.
const (
	recentWritesFor   = 10 * time.Second
	recentWritesBytes = 64 << 20
)

// recentWrites keeps the last writes of rooms that have left memory and that the store has acknowledged. The store may
// yet come back without them. Live rooms need no copy, as they are saved again from memory.
type recentWrites struct {
	mu    sync.Mutex
	list  []recentWrite // oldest first; guarded by mu
	bytes int           // guarded by mu
}

// recentWrite is a checkpoint, or a tombstone where its Seq is 0.
type recentWrite struct {
	at  time.Time
	req snapshot.SaveRequest
}

func (k *recentWrites) add(now time.Time, req snapshot.SaveRequest) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.list = append(k.list, recentWrite{now, req})
	k.bytes += len(req.Data)
	n := 0
	for n < len(k.list) && (k.bytes > recentWritesBytes || now.Sub(k.list[n].at) > recentWritesFor) {
		k.bytes -= len(k.list[n].req.Data)
		n++
	}
	clear(k.list[:n])
	k.list = k.list[n:]
}

// all returns the last write of each room that is kept now. An earlier one, repeated, would fence it.
func (k *recentWrites) all(now time.Time) []recentWrite {
	k.mu.Lock()
	defer k.mu.Unlock()
	var all []recentWrite
	seen := map[wire.RoomID]bool{}
	for _, w := range slices.Backward(k.list) {
		if room := w.req.Claim.Room; !seen[room] && now.Sub(w.at) <= recentWritesFor {
			seen[room] = true
			all = append(all, w)
		}
	}
	slices.Reverse(all)
	return all
}

// repeatWrites gives the last writes to a store that lost data.
func (h *Host) repeatWrites(ctx context.Context) {
	for _, w := range h.recentWrites.all(time.Now()) {
		if r := h.find(w.req.Claim.Room); r != nil && r.claim.Epoch > w.req.Claim.Epoch {
			continue // it runs again, and saves itself
		}
		h.repeatUntilAnswered(ctx, w.req)
	}
}

// repeatUntilAnswered repeats a write until the store has answered, and lets go of the room.
func (h *Host) repeatUntilAnswered(ctx context.Context, req snapshot.SaveRequest) {
	for wait := claimRetry; ctx.Err() == nil; wait = min(2*wait, maxClaimRetry) {
		err := h.repeatWrite(ctx, &req)
		if err == nil {
			if req.Seq > 0 {
				h.rest(req.Claim)
			}
			return
		}
		h.log.Debug().Err(err).Str("room", string(req.Claim.Room)).Msg("last write not repeated yet")
		sleep(ctx, wait)
	}
}

// repeatWrite repeats a write under its claim. If that claim was lost too, it makes a new one, which it leaves in req
// for the next try. If somebody else has the room by now, it is theirs.
func (h *Host) repeatWrite(ctx context.Context, req *snapshot.SaveRequest) error {
	word, err := h.writeOnce(ctx, *req)
	if err != nil || word == nil {
		return err
	}
	if errors.Is(word, snapshot.ErrFenced) && req.Seq > 0 {
		return h.repeatAtRest(ctx, *req)
	}
	if !errors.Is(word, snapshot.ErrMissing) {
		return nil
	}
	c := req.Claim
	g, err := h.claim(ctx, snapshot.ClaimRequest{Room: c.Room, Mode: wire.ModeJoin, Floor: c.Epoch,
		Incarnation: c.Incarnation})
	var held *snapshot.HeldError
	switch {
	case errors.As(err, &held), answered(err):
		return nil
	case err != nil:
		return err
	}
	if req.Claim = g.Claim; req.Seq > 0 {
		req.Seq = 1
	}
	h.log.Warn().Str("room", string(c.Room)).Bool("closed", req.Seq == 0).
		Msg("the store had lost the room: its last write is repeated")
	_, err = h.writeOnce(ctx, *req)
	return err
}

// repeatAtRest repeats a checkpoint if the room rests as this host left it. The store may have lost the checkpoint
// before it heard of the hand-off.
func (h *Host) repeatAtRest(ctx context.Context, req snapshot.SaveRequest) error {
	res, err := h.handOffs.ask(ctx, toRest(req.Claim))
	switch {
	case err != nil:
		return err
	case errors.Is(res.Err, snapshot.ErrUnknown):
		return res.Err
	case res.Err != nil:
		return nil
	}
	req.Claim, req.Seq = res.Claim, 1
	_, err = h.writeOnce(ctx, req)
	return err
}

// writeOnce returns the store's answer as word, or an error if there is none.
func (h *Host) writeOnce(ctx context.Context, req snapshot.SaveRequest) (word, err error) {
	ctx, cancel := context.WithTimeout(ctx, batchWithin)
	defer cancel()
	var words []error
	if req.Seq == 0 {
		words, err = h.cfg.Store.Close(ctx, []snapshot.CloseRequest{{Claim: req.Claim}})
	} else {
		words, err = h.cfg.Store.Save(ctx, []snapshot.SaveRequest{req})
	}
	switch {
	case err != nil:
		return nil, err
	case len(words) != 1:
		return nil, errors.New("no answer to one write")
	case errors.Is(words[0], snapshot.ErrUnknown):
		return nil, words[0]
	}
	return words[0], nil
}
