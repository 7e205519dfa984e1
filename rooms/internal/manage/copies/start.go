package copies

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Start describes a room that is about to run on this host.
type Start struct {
	Claim snapshot.Claim
	// Data returns the room as this host has received it. It is called only if a copy may be due.
	Data func() (api.StoredCopy, error)
	// Moved is set if the room comes from another process's memory, so that refusing it would lose its latest changes.
	Moved bool
	// Loss says how this build loses a part of the room's data, if it does. Lost names the parts that it has no place for.
	Loss string
	Lost []string
}

// MayCopy reports whether another deploy may have run a room last. It does not call the store.
func (k *Keeper) MayCopy(c snapshot.Claim) bool {
	d := k.deploy.Load()
	if d == nil || d.superseded {
		return true
	}
	return d.inherits(c, k.now()) || k.cfg.Host.OtherBuilds()
}

// BeforeStart keeps the copy that is due before a room writes anything. If it returns an error, the room must not run.
func (k *Keeper) BeforeStart(ctx context.Context, s Start) error {
	ctx, cancel := context.WithTimeout(ctx, keepTimeout)
	defer cancel()
	if s.Loss != "" {
		return k.keepLossy(ctx, s)
	}
	if k.MayCopy(s.Claim) {
		err := k.keepInherited(ctx, s)
		mayRetry := err != nil && !s.Moved && !errors.Is(err, ErrNoSpace)
		if k.refuses(s.Claim.Room, mayRetry) {
			return err
		}
		if err != nil {
			k.skip(api.CauseDeploy, s.Claim.Room, err)
		}
	}
	return nil
}

// refuses decides whether a start fails for want of its copy. It never does so twice in a row: a store that keeps
// granting claims and rejecting copies, as with a damaged table, must not keep players out.
func (k *Keeper) refuses(room wire.RoomID, failed bool) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	before, _ := k.refused.Get(room)
	if failed || before {
		k.refused.Put(room, failed)
	}
	return failed && !before
}

func lastOfDeploy(have []entry) (entry, bool) {
	for _, e := range slices.Backward(have) {
		if e.ofDeploy() {
			return e, true
		}
	}
	return entry{}, false
}

// keepInherited keeps a copy if another deploy has run the room last.
func (k *Keeper) keepInherited(ctx context.Context, s Start) error {
	d, err := k.currentDeploy(ctx)
	if err != nil {
		return err
	}
	have, err := k.awaitEntries(ctx, s.Claim.Room)
	if err != nil {
		return err
	}
	due := d.inherits(s.Claim, k.now())
	if last, found := lastOfDeploy(have); found {
		due = last.Change != d.ID
	}
	if !due {
		return nil
	}
	data, err := s.Data()
	if err != nil {
		return err
	}
	return k.add(ctx, Copy{StoredCopy: data, Cause: api.CauseDeploy, Change: d.ID}, have, KeptFor)
}

// keepLossy keeps the copy of a room that loses data, however old the deploy is, and reports the loss.
func (k *Keeper) keepLossy(ctx context.Context, s Start) error {
	room := s.Claim.Room
	d, err := k.currentDeploy(ctx)
	if err != nil {
		return err
	}
	addNames := func(c *api.Change) bool { return addLost(c, room.Kind(), s.Lost) }
	if known := d.Change; addNames(&known) {
		if d, err = persist(ctx, func() (*deploy, error) { return k.amendDeploy(ctx, addNames) }); err != nil {
			return err
		}
	}
	have, err := k.awaitEntries(ctx, room)
	if err != nil {
		return err
	}
	data, err := s.Data()
	if err != nil {
		return err
	}
	last, _ := lastOfDeploy(have)
	if repeated := last.Cause == api.CauseLoss && last.Change == d.ID && last.checksum == checksum(data); !repeated {
		if err := k.add(ctx, Copy{StoredCopy: data, Cause: api.CauseLoss, Change: d.ID, Why: s.Loss}, have, KeptFor); err != nil {
			return err
		}
	}
	k.cfg.Log.Warn().Str("room", string(room)).Str("why", s.Loss).Str("change", d.ID).Msg("room loses data: a copy is kept")
	k.lossy.WithLabelValues(room.Kind()).Inc()
	k.mu.Lock()
	defer k.mu.Unlock()
	k.losses = lossReport{k.losses.current().rooms + 1, fmt.Sprintf("%s: %s", room, wire.Clip(s.Loss, maxText)), time.Now()}
	return nil
}

// lossReported is how long a host reports a problem after a room has lost data.
const lossReported = time.Hour

// lossReport counts the rooms that have lost data, until none has for lossReported.
type lossReport struct {
	rooms  int
	latest string
	at     time.Time
}

func (r lossReport) current() lossReport {
	if time.Since(r.at) >= lossReported {
		return lossReport{}
	}
	return r
}

// RecentLosses returns the number of rooms that have recently lost data on this host, and describes the latest.
func (k *Keeper) RecentLosses() (rooms int, latest string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	r := k.losses.current()
	return r.rooms, r.latest
}
