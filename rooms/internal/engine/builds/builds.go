// Package builds keeps a room from dropping what another build has written. Package compat says what a build would lose.
//
// A payload that a room cannot read waits while its sender runs the build that wrote it, because the rollout soon changes the
// build of one of the two. Then it is read, or fails as a whole. Nothing here holds data: the room does not accept the payload,
// and its sender repeats it, so order and exactly-once delivery remain those of package mail.
//
// A room whose state does not fit this build starts on another, if one runs that it fits.
package builds

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/base/sys/quiet"
	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Host is what a Mediator needs from its room host.
type Host interface {
	// Peers returns the cluster's hosts.
	Peers() []*directory.Node
	Place(w directory.Want, skip func(directory.NodeID) bool) (*directory.Node, error)
	// ReadsStored reports whether this build loads a stored room without a loss.
	ReadsStored(context.Context, wire.RoomID) (bool, error)
}

// Terms mark a migration that must lose nothing. Its target refuses it unless it has a place for all of the room's state.
type Terms struct{}

// Config configures a Mediator.
type Config struct {
	Node     directory.NodeID
	Build    *compat.Build
	Identity version.Identity
	// CheckData returns why the data of a client, a backend or an HTTP route must be rejected, or "".
	CheckData func(compat.Payload) string
	Host      Host
	Store     snapshot.Tables
	Mesh      *link.Mesh // must not be running yet; nil on a host without links
	Log       zerolog.Logger
	Metrics   prometheus.Registerer // may be nil
}

// Limits of a Mediator.
const (
	maxWaits    = 32 << 10 // rooms whose waits are remembered; the oldest is evicted
	maxNames    = 200      // bytes of a reason that name what is lost
	callTimeout = 2 * time.Second
)

// Mediator implements compat.Checker for the rooms of one host. Its methods are safe for concurrent use.
type Mediator struct {
	cfg     Config
	log     zerolog.Logger // rate-limited
	catalog *catalog
	counts  *prometheus.CounterVec

	mu    sync.Mutex
	waits recent.Map[waitKey, wait] // guarded by mu
}

// The labels of limpet_host_unreadable_total.
const (
	held     = "held"
	rejected = "rejected"
	unsure   = "unchecked"
)

// New returns a mediator, and registers its handler on the mesh.
func New(cfg Config) *Mediator {
	m := &Mediator{
		cfg: cfg, log: quiet.Log(cfg.Log, 4, 10*time.Second), catalog: newCatalog(cfg.Build, cfg.Store, cfg.Log),
		waits: recent.NewMap[waitKey, wait](maxWaits),
		counts: metric.Counters(prometheus.CounterOpts{
			Name: "limpet_host_unreadable_total",
			Help: "Attempts to deliver data between rooms that the target's build does not read in full, by result.",
		}, metric.By("result", held, rejected, unsure)),
	}
	if cfg.Metrics != nil {
		cfg.Metrics.MustRegister(m.counts)
	}
	if mesh := cfg.Mesh; mesh != nil {
		mesh.Only(directory.RoleHost.String(), callLoads)
		mesh.OnCall(callLoads, m.handleLoads)
	}
	return m
}

// Run exchanges the descriptions of builds with the store until ctx is done.
func (m *Mediator) Run(ctx context.Context) error {
	m.catalog.run(ctx)
	<-ctx.Done()
	return nil
}

// ID identifies this host's build.
func (m *Mediator) ID() compat.ID { return m.cfg.Build.ID }

// Check implements compat.Checker.
func (m *Mediator) Check(p compat.Payload) compat.Verdict {
	if p.Author == compat.Outsider { // before Judge, which may move p to the heap
		return m.judgeOutsider(p)
	}
	v := m.Judge(p)
	if v.Action != compat.Reject {
		return v
	}
	return m.await(p, v.Why)
}

// Judge is like Check for a reader that cannot wait: it rejects whatever this build would lose a part of.
func (m *Mediator) Judge(p compat.Payload) compat.Verdict {
	switch p.Author {
	case m.ID():
		return compat.Verdict{}
	case compat.Outsider:
		return m.judgeOutsider(p)
	}
	author, sure := m.catalog.get(p.Author)
	if !sure && !m.cfg.Build.ReadsAll(&p) {
		return compat.Verdict{Action: compat.Hold, Why: "the description of the sender's build is being read from the store"}
	}
	l := m.cfg.Build.Loses(&p, author)
	if len(l.Lost) > 0 {
		return compat.Verdict{Action: compat.Reject, Why: fmt.Sprintf("build %s has no place for %s", m.cfg.Build.Name, list(l.Lost))}
	}
	if len(l.Unsure) > 0 && p.Author == compat.Unknown {
		m.counts.WithLabelValues(unsure).Inc()
		m.log.Warn().Str("room", string(p.Room)).Str("fields", list(l.Unsure)).
			Msg("room ignores fields from a release before 0.11.0, which does not say whether they matter")
	}
	return compat.Verdict{}
}

// judgeOutsider decides about the data of a client, a backend or an HTTP route, which does not name its author.
func (m *Mediator) judgeOutsider(p compat.Payload) compat.Verdict {
	if why := m.cfg.CheckData(p); why != "" {
		return compat.Verdict{Action: compat.Reject, Why: why}
	}
	return compat.Verdict{}
}

// Mixed reports whether a host of another build serves a kind.
func (m *Mediator) Mixed(kind string) bool {
	return slices.ContainsFunc(m.cfg.Host.Peers(), func(n *directory.Node) bool { return !m.isOwn(n.Identity()) && n.Serves(kind) })
}

func (m *Mediator) isOwn(build version.Identity) bool { return build.SameSources(m.cfg.Identity) }

// Misreads reports whether this build would get a zero from p in place of a field that has another name or type.
func (m *Mediator) Misreads(p compat.Payload) bool {
	l := m.cfg.Build.Loses(&p, nil)
	return l.Renamed || l.Retyped
}

func list(names []string) string { return wire.Clip(strings.Join(names, ", "), maxNames) }
