// Package stored serves operators' commands for rooms that no host runs, because they are unused, broken or gone. It
// reads, edits, closes and archives such rooms, and brings them back.
//
//  1. A command needs only the room's claim in the store, so any host can execute it. A host that still runs the room is
//     fenced.
//  2. The copy of a room is stored before the write that replaces or ends its state.
//  3. A room that returns with work has its reminder before it has its state.
//  4. No room is edited, archived or brought back while hosts restore what a rollback of the store has lost.
//
// Package live has the commands for live rooms, which share [Import] and [Rooms.RecordClose] with these.
package stored

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/rooms/internal/manage/profiles"
	"github.com/limpet-games/limpet/rooms/internal/manage/retention"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

const (
	maxTries     = 5               // attempts, while concurrent requests keep claiming the room
	recoveryWait = 3 * time.Second // a recovery takes 2 s unless the store fails again
	pollInterval = 250 * time.Millisecond
)

// poll paces the retries that wait for other hosts.
var poll = retry.Backoff{Initial: pollInterval, Max: pollInterval}

// Claims is the host's access to rooms' records in the store. It batches calls, and guards them against rollbacks.
type Claims interface {
	// Recovered returns an error while hosts restore what the store has lost.
	Recovered() error
	// Load and HandOff are those of snapshot.Store, for one room.
	Load(context.Context, wire.RoomID) (snapshot.LoadResult, error)
	HandOff(context.Context, snapshot.HandOffRequest) (snapshot.HandOffResult, error)
	// LoadLatest is like Load, but returns a room or tombstone, or one error. The claim is zero if there is neither.
	LoadLatest(context.Context, wire.RoomID) (snapshot.LoadResult, error)
	// Close makes one attempt to write a tombstone. result is the store's response, if err is nil.
	Close(context.Context, snapshot.Claim) (result, err error)
	// CloseLost writes the tombstone of a room of which the store has no record. Its error is meant for the operator.
	CloseLost(context.Context, wire.RoomID) error
	// ClearFailures stores a room's note again, without the failures that keep the room in quarantine.
	ClearFailures(ctx context.Context, c snapshot.Claim, note []byte) error
	// Remind stores a reminder that starts a room at the given time.
	Remind(context.Context, snapshot.Claim, time.Time) error
	// KeepReceipts archives the idempotency keys of a room that is about to be closed, and was unused for at least so long.
	KeepReceipts(ctx context.Context, l snapshot.LoadResult, unused time.Duration) error
	NewNonce() snapshot.Nonce
}

// ErrNoDirectory is the error of Host.Start on a host that is not part of a cluster.
var ErrNoDirectory = errors.New("the host has no directory")

// Host is what Rooms needs from the rest of its room host.
type Host interface {
	// Now returns the cluster's time.
	Now() time.Time
	// Admit counts an operator's request until release is called. It fails if there are too many.
	Admit() (release func(), err error)
	// Start has the directory start an existing room on some host.
	Start(context.Context, wire.RoomID) error
	// Forget makes the host stop reporting a room as broken.
	Forget(wire.RoomID)
	// WrittenVersion returns the state version that the host writes, which is an older one until a rollout is confirmed.
	WrittenVersion(rooms.Kind) uint32
}

// Config configures Rooms.
type Config struct {
	Node   directory.NodeID
	Host   Host
	Claims Claims
	Store  snapshot.Store
	Seal   func(snapshot.Store) (snapshot.Store, error) // applies the host's keys to a backup; may be nil

	Copies    *copies.Keeper
	Reader    *copies.Reader
	Retention *retention.Service
	Log       zerolog.Logger
}

// Rooms executes the commands. Its methods are safe for concurrent use.
type Rooms struct {
	cfg      Config
	archived archiveLists
	profiles profiles.Finder
}

// New returns the stored rooms of cfg.Store.
func New(cfg Config) *Rooms {
	return &Rooms{cfg: cfg, archived: archiveLists{cfg.Store}}
}

// call calls f within the limit on operators' requests, and converts store errors for the response.
func call[Q, R any](ctx context.Context, h Host, f func(context.Context, Q) (R, error), q Q) (res R, err error) {
	release, err := h.Admit()
	if err != nil {
		return res, err
	}
	defer release()
	if res, err = f(ctx, q); err != nil && !errors.As(err, new(*wire.Error)) {
		err = refusal(err)
	}
	return res, err
}

// onStored calls do with a room's current claim, and retries if the room was claimed in the meantime.
func (s *Rooms) onStored(ctx context.Context, id wire.RoomID, do func(snapshot.Claim) error) error {
	err := s.retryFenced(ctx, func() error {
		c, err := s.storedClaim(ctx, id)
		if err != nil {
			return err
		}
		return do(c)
	})
	if err == nil {
		s.cfg.Host.Forget(id)
	}
	return err
}

// retryFenced calls do until no other claim gets in its way, and returns the error for the operator.
func (s *Rooms) retryFenced(ctx context.Context, do func() error) error {
	if err := s.awaitRecovery(ctx); err != nil {
		return refusal(err)
	}
	for attempt := range poll.Attempts(ctx) {
		switch err := do(); {
		case err == nil:
			return nil
		case !errors.Is(err, snapshot.ErrFenced):
			return refusal(err)
		case attempt+1 >= maxTries:
			return &wire.Error{Code: wire.CodeBusy, RetryMS: 200, Text: "room keeps being started: retry"}
		}
	}
	return refusal(context.Cause(ctx))
}

// awaitRecovery waits until hosts have restored what a rollback has lost. Before that, the store may lack a room that
// exists, or have an old state of it.
func (s *Rooms) awaitRecovery(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, recoveryWait)
	defer cancel()
	for range poll.Attempts(ctx) {
		if err = s.cfg.Claims.Recovered(); err == nil {
			return nil
		}
	}
	return cmp.Or(err, context.Cause(ctx))
}

// storedClaim returns the current claim of a room, whether or not its state can be read.
func (s *Rooms) storedClaim(ctx context.Context, id wire.RoomID) (snapshot.Claim, error) {
	all, err := snapshot.Unsealed(s.cfg.Store).Load(ctx, []wire.RoomID{id})
	switch {
	case err != nil:
		return snapshot.Claim{}, err
	case all[0].Closed:
		return snapshot.Claim{}, snapshot.ErrNoRoom
	case errors.Is(all[0].Err, snapshot.ErrMissing) && all[0].Claim.Epoch > 0: // only its checkpoint is lost
		return all[0].Claim, nil
	}
	return all[0].Claim, all[0].Err
}

// refusal converts an error of the store into the error for the operator.
func refusal(err error) error {
	switch {
	case errors.Is(err, errStartedToClose):
		return err
	case errors.Is(err, snapshot.ErrNoRoom):
		return wire.Refuse(wire.CodeNoRoom, "the store has no such room")
	case errors.Is(err, snapshot.ErrExists):
		return wire.Refuse(wire.CodeRoomExists, "a new room has this name: close or archive it first")
	case errors.Is(err, snapshot.ErrUnsaved):
		return wire.Refuse(wire.CodeBadRequest, "room has no saved state: close it instead")
	case errors.Is(err, snapshot.ErrBadRequest):
		return wire.Refuse(wire.CodeBadRequest, err.Error())
	}
	return wire.Refuse(wire.CodeUnavailable, err.Error())
}

func badRequest(format string, args ...any) error {
	return wire.Refuse(wire.CodeBadRequest, fmt.Sprintf(format, args...))
}
