// Package rehearser keeps a build that would lose stored data from taking rooms.
//
// A build is accepted once it has run on the store, which package copies records. Any other build is rehearsed first: the stored
// rooms are loaded into it, and package rehearsal judges the results. That happens in one of two places:
//
//   - A host that starts with such a build waits at a [Gate], and one of the waiting hosts rehearses for all.
//   - A host that is to restart in place rehearses the next program while it still serves. Its successor has no gate.
//
// A rehearsal writes no room, and a refusal lasts only as long as the hosts that report it.
package rehearser

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/cluster/link"
	"github.com/limpet-games/limpet/internal/ops/rehearsal"
	"github.com/limpet-games/limpet/internal/sys/version"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/copies"
	"github.com/limpet-games/limpet/rooms/internal/retention"
	"github.com/limpet-games/limpet/snapshot"
)

// Config configures a Rehearser.
type Config struct {
	Node      directory.NodeID
	Build     version.Identity
	Kinds     map[string]rooms.Kind // all that the program serves, with their defaults
	KeepRooms time.Duration         // for kinds without KeepFor
	Store     snapshot.Store

	// Accepted has the IDs of the builds that the operator accepts without a rehearsal.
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

// New returns a rehearser, and registers its handler on the mesh.
func New(cfg Config) *Rehearser {
	r := &Rehearser{cfg: cfg}
	if !cfg.Checked && !slices.Contains(cfg.Accepted, cfg.Build.ID()) {
		r.Gate = newGate(gateConfig{
			Node: cfg.Node, Build: cfg.Build, Store: snapshot.TablesOf(cfg.Store), Log: cfg.Log, Rehearse: r.rehearseOwn,
			HasRun: func(ctx context.Context) (bool, error) { return copies.HasRun(ctx, cfg.Store, cfg.Build) },
		})
	}
	cfg.Mesh.Only(directory.RoleHost.String(), callLoad)
	cfg.Mesh.OnCall(callLoad, r.handleLoad)
	return r
}

// A source calls visit with the results of a build for all stored rooms.
type source func(ctx context.Context, visit func(rehearsal.Room) error) error

// rehearse compares a build's results with those of the builds that run now, and counts its progress.
func (r *Rehearser) rehearse(ctx context.Context, build version.Identity, results source, progress func()) (*rehearsal.Findings, error) {
	var findings rehearsal.Findings
	current := r.newBaseline(build)
	err := results(ctx, func(room rehearsal.Room) error {
		before, err := current.of(ctx, room)
		findings.Add(room, before)
		progress()
		return err
	})
	return &findings, err
}

// rehearseOwn rehearses this process's build.
func (r *Rehearser) rehearseOwn(ctx context.Context, progress func()) (*rehearsal.Findings, error) {
	reading, cancel := context.WithTimeout(ctx, StoreTimeout)
	defer cancel()
	running, err := copies.Retention(reading, r.cfg.Store)
	if err != nil {
		return nil, fmt.Errorf("read the running build's retention: %w", err)
	}
	// Hosts of other programs may serve the other kinds.
	ld := Loader{Store: r.cfg.Store, Kinds: r.cfg.Kinds, SkipsOthers: true,
		Forecast: retention.Forecast{Running: running, Default: r.cfg.KeepRooms}}
	return r.rehearse(ctx, r.cfg.Build, ld.Each, progress)
}
