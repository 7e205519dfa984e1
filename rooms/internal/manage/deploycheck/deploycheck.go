// Package deploycheck keeps a build that would lose stored data from taking rooms.
//
// Package copies records which build has run last. Any other is rehearsed first, even if it has run before: the stored
// rooms are loaded into it, and package rehearsal judges the results. That happens in one of two places:
//
//   - A host that starts with such a build waits at a [Gate], and one of the waiting hosts rehearses for all.
//   - A host that is to restart in place rehearses the next program while it still serves. Its successor has no gate.
//
// A rehearsal writes no room, and a refusal lasts only as long as the hosts that report it.
package deploycheck

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/ops/rehearsal"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/rooms/internal/manage/retention"
	"github.com/limpet-games/limpet/snapshot"
)

// Config configures a Rehearser.
type Config struct {
	Node      directory.NodeID
	Build     version.Identity
	Kinds     map[string]rooms.Kind // all that the program serves, with their defaults
	KeepRooms time.Duration         // for kinds without KeepFor
	Store     snapshot.Store

	// Accepted has the IDs of the changes of build that the operator accepts without a rehearsal.
	Accepted []string
	// Checked is set if whoever has started this process has checked its build, as its predecessor in a restart in place has.
	Checked bool

	Mesh   *link.Mesh // must not be running yet
	Peers  func() []*directory.Node
	Joined func() error // returns nil once Peers knows the cluster
	Log    zerolog.Logger
}

// Rehearser runs the rehearsals of one host. Its methods are safe for concurrent use.
type Rehearser struct {
	// Gate is nil if the host's own build needs no check.
	Gate *Gate

	cfg     Config
	running sync.WaitGroup

	mu   sync.Mutex
	ctx  context.Context // nil unless Run is running; guarded by mu, like next
	next *job            // the latest rehearsal of a next program
}

// New returns a rehearser, and registers its handlers on the mesh.
func New(cfg Config) *Rehearser {
	r := &Rehearser{cfg: cfg}
	if !cfg.Checked {
		r.Gate = newGate(gateConfig{
			Node: cfg.Node, Build: cfg.Build, Store: cfg.Store, Log: cfg.Log, Rehearse: r.rehearseOwn, Change: r.ownChange,
		})
	}
	cfg.Mesh.Only(directory.RoleHost.String(), callLoad, callAccepted)
	cfg.Mesh.OnCall(callAccepted, r.handleAccepted)
	cfg.Mesh.OnCall(callLoad, r.handleLoad)
	return r
}

// A source calls visit with the results of a build for all stored rooms.
type source func(ctx context.Context, visit func(rehearsal.Room) error) error

// rehearse compares a build's results with those of the builds that run now, and counts its progress. The rooms of kinds that
// neither it nor its predecessor serves belong to other programs.
func (r *Rehearser) rehearse(ctx context.Context, next Program, servedBefore []string, results source, progress func()) (*rehearsal.Findings, error) {
	var findings rehearsal.Findings
	current := r.newBaseline(next.Build)
	err := results(ctx, func(room rehearsal.Room) (err error) {
		switch kind := room.Room.Kind(); {
		case slices.Contains(next.Kinds, kind):
			var before rehearsal.Room
			before, err = current.of(ctx, room)
			findings.Add(room, before)
		case slices.Contains(servedBefore, kind):
			findings.AddRetired(room.Room)
		}
		progress()
		return err
	})
	return &findings, err
}

// own returns this process's program, which cannot be run again.
func (r *Rehearser) own() Program {
	return Program{Build: r.cfg.Build, Kinds: slices.Sorted(maps.Keys(r.cfg.Kinds))}
}

// rehearseOwn rehearses this process's build.
func (r *Rehearser) rehearseOwn(ctx context.Context, progress func()) (*rehearsal.Findings, error) {
	reading, cancel := context.WithTimeout(ctx, StoreTimeout)
	defer cancel()
	running, err := copies.Retention(reading, r.cfg.Store)
	if err != nil {
		return nil, fmt.Errorf("read the running build's retention: %w", err)
	}
	own := r.own()
	past, err := copies.PastOf(reading, r.cfg.Store, own.Build, own.Kinds)
	if err != nil {
		return nil, fmt.Errorf("read the recorded deploys: %w", err)
	}
	ld := Loader{Store: r.cfg.Store, Kinds: r.cfg.Kinds, Past: past, Forecast: retention.Forecast{Running: running, Default: r.cfg.KeepRooms}}
	return r.rehearse(ctx, own, past.Dropped, ld.Each, progress)
}
