package engine

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/fault"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/claimer"
	"github.com/limpet-games/limpet/rooms/internal/engine/handoverfile"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/rooms/internal/engine/storehealth"
	"github.com/limpet-games/limpet/rooms/internal/engine/tablecache"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/handover"
	"github.com/limpet-games/limpet/wire"
)

// A handover (restart in place) has these steps. The host keeps its lease throughout, and any node that would end it
// learns that the host is restarting.
//
//  1. The host stops accepting rooms. It extends its lease, takes a second one as a restart marker, and notifies the
//     other nodes.
//  2. Each room stops, is written to shared memory and is freed. A room that cannot be written is saved to the store.
//  3. The file is committed, and the process executes the next program. It keeps its name, boot ID and listeners.
//  4. The next program puts each claim under a new nonce, resumes the rooms and clears the marker (handover_in.go).
//
// If the process crashes along the way, its rooms are in the store. From step 3 on, the next process that the service
// manager starts also finds the file.

// HandoverState is what a process passes to its successor in a handover.
type HandoverState struct {
	Lease  snapshot.Holder `json:"lease"`  // the lease that the claims name
	Leases int             `json:"leases"` // taken by this process so far
	Marks  int             `json:"marks"`  // handovers so far
	Began  time.Time       `json:"began"`  // when the handover was requested
	Rooms  int             `json:"rooms"`
	Frozen time.Duration   `json:"frozen"` // how long writing the rooms took
	// Listed counts the rooms named in shared memory, with or without their state. Unlisted counts those that did not
	// fit at all, and Moved those that migrated to other hosts for that reason.
	Listed   Tally `json:"listed,omitzero"`
	Unlisted Tally `json:"unlisted,omitzero"`
	Moved    int   `json:"moved,omitempty"`
	// WholeStore is the ID under which the store last had its data, or 0. It may lose that during the handover.
	WholeStore uint32 `json:"whole_store,omitempty"`
	// Failed is the reason why no room is in shared memory, or "".
	Failed string `json:"failed,omitempty"`
}

const (
	announceTimeout    = time.Second // for notifying other nodes
	activationsTimeout = time.Second // for activations and incoming migrations
)

// Handover passes a host's rooms to its next process through shared memory, and adopts those of its previous process.
type Handover struct {
	cfg        *Config
	log        zerolog.Logger
	kinds      map[string]*rooms.Kind
	metrics    *metrics
	table      *roomTable
	lease      *lease.Lease
	health     *storehealth.Monitor
	claims     *claimer.Claimer
	file       *handoverfile.Keeper
	supervisor *Supervisor

	tables   *tablecache.Cache
	starter  roomStarter
	draining func() bool

	adoption adoption
}

// HandOverOptions control a handover.
type HandOverOptions struct {
	Within time.Duration         // how long other nodes delay failover
	Build  string                // of this process
	Gone   []string              // kinds that the next process does not serve; their rooms are saved
	Tell   func(context.Context) // notifies other nodes of the handover
	Away   bool                  // the store is unreachable, so nothing is saved there
}

// Start leaves all rooms to the next process, and returns the state that it needs to adopt them. After an error the
// host continues as before, unless over is true: then the rooms have left this process.
func (ho *Handover) Start(ctx context.Context, o HandOverOptions) (l *HandoverState, over bool, err error) {
	l = &HandoverState{Began: time.Now(), Marks: 1, WholeStore: ho.health.Loss.LastWhole()}
	if in := ho.cfg.Inherited; in != nil {
		l.Marks = in.Marks + 1
	}
	if err := ho.stopAdmission(o.Away); err != nil {
		return nil, false, err
	}
	until := l.Began.Add(o.Within)
	head := handover.Header{Node: string(ho.cfg.Node), Build: o.Build, Until: until, Lease: ho.lease.Holder(), Store: ho.file.Store()}
	if !o.Away {
		head.Mark = lease.RestartMarker(ho.cfg.Node, l.Marks)
	}
	file, err := ho.announce(ctx, &head, l, o.Tell)
	if err != nil {
		ho.table.restarting.Store(false)
		ho.health.Bypass(false)
		return nil, false, err
	}
	fault.Point("handover.announced")
	ho.table.awaitActivations(ctx)
	l.Rooms = ho.table.load().Rooms
	began := time.Now()
	p := ho.handAll(ctx, file, until, o)
	p.list(l)
	fault.Point("handover.written")
	if err = file.Commit(head); err != nil {
		file.Abort()
		l.Failed = err.Error()
	}
	fault.Point("handover.committed")
	l.Frozen = time.Since(began)
	l.Lease, l.Leases = head.Lease, ho.lease.Taken()
	p.report(&ho.log, l)
	if err != nil && o.Away {
		return nil, true, fmt.Errorf("hand over rooms: %w", err)
	}
	return l, false, nil // the next process falls back to the store
}

// Check returns nil if a handover can start now, and otherwise the reason why not.
func (ho *Handover) Check() error {
	ho.table.mu.Lock()
	defer ho.table.mu.Unlock()
	return ho.mayRestartLocked(false)
}

// stopAdmission makes the host reject new rooms, or returns why it cannot restart.
func (ho *Handover) stopAdmission(away bool) error {
	ho.table.mu.Lock()
	defer ho.table.mu.Unlock()
	if err := ho.mayRestartLocked(away); err != nil {
		return err
	}
	ho.table.restarting.Store(true)
	ho.health.Bypass(away)
	return nil
}

// ErrRestartNeedsStore rejects a handover that could lose unsaved state. It can be tried again when the store is back.
var ErrRestartNeedsStore = &wire.Error{Code: wire.CodeUnavailable, RetryMS: 1000,
	Text: "store outage: recent changes to this host's rooms exist only in its memory"}

func (ho *Handover) mayRestartLocked(away bool) error {
	switch in := ho.cfg.Inherited; {
	case ho.cfg.Shared == "":
		return wire.Refuse(wire.CodeUnavailable, "no shared memory for a handover (--shared-memory)")
	case ho.table.stoppedLocked() || !isDone(ho.adoption.done):
		return &wire.Error{Code: wire.CodeBusy, RetryMS: 1000, Text: "host is starting or stopping"}
	case ho.table.restarting.Load():
		return wire.Refuse(wire.CodeBusy, "host is already restarting")
	case away:
		return nil
	case ho.draining():
		return wire.Refuse(wire.CodeBusy, "host is draining: stop it, or cancel the drain")
	case ho.health.Unavailable():
		return ErrRestartNeedsStore
	case in != nil && in.Marks >= lease.MaxRestarts:
		return wire.Refuse(wire.CodeUnavailable, fmt.Sprintf("process has restarted in place %d times: drain it and "+
			"start a new one", in.Marks))
	}
	return nil
}

// Phase returns "restarting" during a handover, "starting" while the previous process's rooms are being adopted, and
// otherwise "serving".
func (ho *Handover) Phase() string {
	switch {
	case ho.table.restarting.Load():
		return "restarting"
	case !isDone(ho.adoption.done):
		return "starting"
	}
	return "serving"
}

// CountUnshared estimates how many rooms would not fit into shared memory, and so pass through the store.
func (ho *Handover) CountUnshared() int {
	all := ho.table.all()
	return len(all) - fitting(all, handover.Free(filepath.Dir(ho.cfg.Shared)), false)
}

// takeMarker writes the restart marker. A handover that has failed may have used up its name, and the next free one then
// takes its place in head and l.
func (ho *Handover) takeMarker(ctx context.Context, head *handover.Header, l *HandoverState) error {
	for {
		err := ho.cfg.Store.TakeLease(ctx, head.Mark, time.Until(head.Until))
		if !errors.Is(err, snapshot.ErrLeaseEnded) || l.Marks >= lease.MaxRestarts {
			return err
		}
		l.Marks++
		head.Mark = lease.RestartMarker(ho.cfg.Node, l.Marks)
	}
}

// announce creates the file, writes the restart marker if the header has one, and notifies the other nodes.
func (ho *Handover) announce(ctx context.Context, head *handover.Header, l *HandoverState, tell func(context.Context)) (*handover.Writer,
	error) {
	file, err := handover.Create(ho.cfg.Shared)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, announceTimeout)
	defer cancel()
	if head.Mark != "" {
		if err = ho.takeMarker(ctx, head, l); err == nil {
			err = ho.lease.ExtendUntil(ctx, head.Until)
		}
	}
	if err != nil {
		file.Abort()
		return nil, fmt.Errorf("%w: write restart marker: %w", ErrRestartNeedsStore, err)
	}
	tell(ctx)
	return file, nil
}
