package memstore

import (
	"bytes"
	"context"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// nextEpoch returns an epoch above floor and above the clock.
func (s *Store) nextEpoch(floor wire.Epoch) wire.Epoch {
	return max(floor, wire.Epoch(s.clock().UnixMilli())) + 1
}

// Claim implements snapshot.Store.
func (c *Client) Claim(ctx context.Context, reqs []snapshot.ClaimRequest) ([]snapshot.ClaimResult, error) {
	return batch(ctx, c, "Claim", reqs, func(_ *Store, q snapshot.ClaimRequest) snapshot.ClaimResult {
		r, err := c.claim(q)
		if err != nil {
			return snapshot.ClaimResult{Err: err}
		}
		return snapshot.ClaimResult{
			Claim: r.Claim, Created: r.created, Data: bytes.Clone(r.Data), Journal: cloneJournal(r.Journal), Note: bytes.Clone(r.Note),
		}
	})
}

func (c *Client) claim(q snapshot.ClaimRequest) (Room, error) {
	if err := q.Check(); err != nil {
		return Room{}, err
	}
	s := c.store
	if g := q.Guard; g.Process != "" && s.server != "" && (s.data.beats[g.Process] < g.Beat || s.server != g.Server) {
		return Room{}, snapshot.ErrUnknown
	}
	r, found := s.room(q.Room)
	if found && r.Claim.Nonce == q.Nonce && (r.Holder == q.Holder || q.Restore && r.Claim.Epoch == q.Floor+1) { // a retry
		if r.Closed {
			return Room{}, snapshot.ErrNoRoom
		}
		r.Holder = q.Holder
		s.put(r)
		return r, nil
	}
	if found && r.Claim.Epoch < q.Guard.Epoch {
		return Room{}, snapshot.ErrMissing
	}
	if r.Closed && q.Guard.Unseen > 0 && r.Claim.Incarnation >= q.Guard.Unseen {
		return Room{}, snapshot.ErrNoRoom
	}
	fresh, err := startsEmpty(r, found, q)
	if err != nil {
		return Room{}, err
	}
	if found && !r.Closed && !q.Restore && r.Holder != q.Holder && !c.hasEnded(r.Holder) {
		return Room{}, &snapshot.HeldError{Holder: r.Holder, Epoch: r.Claim.Epoch}
	}
	if !fresh && q.Incarnation == 0 && r.stateless() {
		return Room{}, snapshot.ErrMissing
	}
	epoch := s.nextEpoch(max(r.Claim.Epoch, q.Floor))
	if q.Restore {
		epoch = q.Floor + 1
	}
	if fresh {
		r = Room{Claim: snapshot.Claim{Room: q.Room, Incarnation: q.Incarnation}, reclaimed: q.Incarnation != 0 || q.Reserve}
		if q.Incarnation == 0 {
			r.Claim.Incarnation = wire.Incarnation(epoch)
		}
	}
	r.Claim.Epoch, r.Claim.Nonce, r.Holder, r.Seq, r.created = epoch, q.Nonce, q.Holder, 0, fresh
	s.put(r)
	return r, nil
}

// startsEmpty reports whether a claim replaces the record r, or why it is refused whoever holds the room.
func startsEmpty(r Room, found bool, q snapshot.ClaimRequest) (bool, error) {
	open := found && !r.Closed
	switch {
	case q.Restore && (r.Claim.Epoch < q.Floor || r.Claim.Epoch == q.Floor && !r.Closed):
		return q.Incarnation != r.Claim.Incarnation || !open, nil
	case q.Restore && (q.Incarnation > r.Claim.Incarnation || q.Incarnation == r.Claim.Incarnation && open):
		return false, snapshot.ErrFenced
	case q.Incarnation > r.Claim.Incarnation:
		return true, nil
	case q.Incarnation == r.Claim.Incarnation && open:
		return false, nil
	case q.Incarnation != 0:
		return false, snapshot.ErrNoRoom
	case !found && q.Floor > 0 && q.Mode != wire.ModeCreate:
		return false, snapshot.ErrMissing
	case open && q.Mode == wire.ModeCreate && r.stateless():
		return true, nil
	case open && q.Mode == wire.ModeCreate:
		return false, snapshot.ErrExists
	case !open && q.Mode == wire.ModeJoin:
		return false, snapshot.ErrNoRoom
	}
	return !open, nil
}

// claimed returns the record of a room whose latest claim is c, even if it is closed.
func (s *Store) claimed(c snapshot.Claim) (Room, error) {
	r, found := s.room(c.Room)
	switch {
	case !found || r.Claim.Epoch < c.Epoch:
		return Room{}, snapshot.ErrMissing
	case r.Claim.Epoch != c.Epoch || r.Claim.Nonce != c.Nonce:
		return Room{}, snapshot.ErrFenced
	}
	return r, nil
}

// update runs a request under a claim. invalid is the result of the request's own check. The changes that f makes to
// the record are kept if it returns nil.
func (s *Store) update(c snapshot.Claim, invalid error, f func(*Room) error) error {
	if invalid != nil {
		return invalid
	}
	r, err := s.claimed(c)
	if err != nil {
		return err
	}
	if r.Closed {
		return snapshot.ErrFenced
	}
	if err := f(&r); err != nil {
		return err
	}
	s.put(r)
	return nil
}

// Check implements snapshot.Store.
func (c *Client) Check(ctx context.Context, claims []snapshot.Claim) ([]error, error) {
	return batch(ctx, c, "Check", claims, func(s *Store, q snapshot.Claim) error {
		return s.update(q, q.Check(), func(*Room) error { return nil })
	})
}

// Hold implements snapshot.Store.
func (c *Client) Hold(ctx context.Context, reqs []snapshot.HoldRequest) ([]error, error) {
	return batch(ctx, c, "Hold", reqs, func(s *Store, q snapshot.HoldRequest) error {
		return s.update(q.Claim, q.Check(), func(r *Room) error {
			owner, had, _ := r.Holder.Split()
			process, count, _ := q.Holder.Split()
			if owner != process {
				return snapshot.ErrFenced
			}
			if count > had {
				r.Holder = q.Holder
			}
			return nil
		})
	})
}

// HandOff implements snapshot.Store.
func (c *Client) HandOff(ctx context.Context, reqs []snapshot.HandOffRequest) ([]snapshot.HandOffResult, error) {
	return batch(ctx, c, "HandOff", reqs, func(s *Store, q snapshot.HandOffRequest) (res snapshot.HandOffResult) {
		invalid := q.Check(s.maxBytes)
		r, found := s.room(q.Claim.Room)
		if invalid == nil && found && !r.Closed && r.Claim.Epoch >= q.Claim.Epoch && r.Claim.Nonce == q.Nonce && r.Holder == q.Holder {
			return snapshot.HandOffResult{Claim: r.Claim} // a retry
		}
		res.Err = s.update(q.Claim, invalid, func(r *Room) error {
			r.Claim.Epoch, r.Claim.Nonce = s.nextEpoch(r.Claim.Epoch), q.Nonce
			r.Holder, r.Seq, r.created = q.Holder, 0, false
			r.save(q.Seq, q.Data, q.Journal)
			res.Claim = r.Claim
			return nil
		})
		return res
	})
}

// Close implements snapshot.Store.
func (c *Client) Close(ctx context.Context, reqs []snapshot.CloseRequest) ([]error, error) {
	return batch(ctx, c, "Close", reqs, func(s *Store, q snapshot.CloseRequest) error {
		if err := q.Claim.Check(); err != nil {
			return err
		}
		r, err := s.claimed(q.Claim)
		if err == nil {
			s.put(Room{Claim: r.Claim, Holder: r.Holder, Closed: true})
		}
		return err
	})
}
