// Package hosted has the room hosts of a cluster make the remote backups that serve makes on one machine.
//
// One host at a time, the leader, runs an [offsite.Service]. A table in the store names it, and it rewrites that table every few
// seconds with the status of the backups. Another host replaces it once the table has stayed unchanged for [Patience].
//
//   - The table has the cluster's claim on the bucket, so a new leader continues at once.
//   - A leader adds each backup to that claim before it writes the manifest, and only while the table names it. So one that
//     was replaced begins no further manifest, and its successor knows the last.
//   - A Redis that has lost its data has no claim. After accept-loss, its hosts watch the bucket like a restored server.
package hosted

import (
	"context"
	"errors"
	"os"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/backup/bucket"
	"github.com/limpet-games/limpet/internal/ops/backup/check"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/snapshot"
)

const (
	// Patience is how long a leader may be silent.
	Patience = 15 * time.Second
	// poll is the time between two reports of the leader, and between two reads of the other hosts.
	poll = 2 * time.Second
	// youth is how long after its start a host goes first in an election. A rolling upgrade stops the other hosts next, and
	// each new leader has to copy the whole store.
	youth = 10 * time.Minute
	// longestWatch is what one watch of the bucket should take at most. Each new leader begins it again, and that must not hide
	// that no backups are made.
	longestWatch = remote.Interval + remote.Grace + 2*Patience
)

// Store is the store of a cluster.
type Store interface {
	offsite.Redis
	// Imported reports whether it was filled from another store or a backup.
	Imported(context.Context) (bool, error)
}

// Config configures an Agent.
type Config struct {
	Node        directory.NodeID
	Store       Store
	To          offsite.Destination
	Bucket      bucket.Bucket // of To
	Key         remote.Key
	Every, Keep time.Duration // as the flags have them
	// Dir is for the leader's copy of the store. The agent creates and removes it.
	Dir datadir.Dir
	Log zerolog.Logger

	// IsHeld reports whether the host may not run rooms yet, because its build is not accepted.
	IsHeld func() bool

	// Settings and Build are as in [offsite.Config]. The settings include the cluster's secrets.
	Settings func() ([]remote.File, error)
	Build    func() (id, path string)
	// Check runs [check.Restore] for Dir where it does not disturb the game.
	Check func(ctx context.Context, scratch string) check.Result
}

// Agent is one host's part in the backups.
type Agent struct {
	cfg     Config
	started time.Time

	mu   sync.Mutex
	last report // the leader's latest that this host knows
}

// New returns an agent that has not read the store yet.
func New(cfg Config) *Agent {
	a := &Agent{cfg: cfg, started: time.Now()}
	a.last = a.firstReport()
	return a
}

// firstReport describes backups of which nothing is known.
func (a *Agent) firstReport() report {
	return report{Due: time.Now(), Status: api.RemoteBackups{
		To: a.cfg.Bucket.String(), EveryMS: offsite.Interval(a.cfg.Every).Milliseconds(), Unlisted: true,
	}}
}

// Status describes the backups, whichever host makes them. It is safe for concurrent use.
func (a *Agent) Status() api.RemoteBackups {
	r := a.known()
	s := r.Status
	if !s.Last.IsZero() {
		s.AgeMS = new(max(0, time.Since(s.Last).Milliseconds()))
	}
	limit := remote.OverdueAfter(time.Duration(s.EveryMS)*time.Millisecond, true)
	waitsTooLong := !r.WaitingSince.IsZero() && time.Since(r.WaitingSince) > longestWatch
	s.Overdue = waitsTooLong || time.Since(r.Due) > limit && time.Since(s.Last) > limit
	return s
}

func (a *Agent) known() report {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.last
}

func (a *Agent) learn(r report) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.last = r
}

// Run takes part in the elections, and makes the backups while this host is the leader. It returns when ctx is done.
func (a *Agent) Run(ctx context.Context) {
	defer a.removeCopy()
	for {
		elected, ok := a.awaitElection(ctx)
		if !ok {
			return
		}
		a.cfg.Log.Info().Stringer("to", a.cfg.Bucket).Msg("this host makes the remote backups")
		a.lead(ctx, elected)
	}
}

// removeCopy removes the copy of the store, which would keep the data of users who are deleted later.
func (a *Agent) removeCopy() {
	if err := os.RemoveAll(string(a.cfg.Dir)); err != nil {
		a.cfg.Log.Warn().Err(err).Msg("cannot remove the copy of the store that remote backups have used")
	}
}

// awaitElection follows the leader's reports until this host has become the leader, and returns the table of that moment.
func (a *Agent) awaitElection(ctx context.Context) (_ state, ok bool) {
	var revision uint64
	unchangedSince, failing := time.Now(), false
	for live := ctx.Err() == nil; live; live = retry.Sleep(ctx, poll) {
		s, err := readState(ctx, a.cfg.Store)
		if err != nil { // the host reports an outage of the store, during which the leader cannot write either
			unchangedSince = time.Now()
			continue
		}
		if s.Revision != revision {
			revision, unchangedSince = s.Revision, time.Now()
		}
		if s.Rows[leaderRow] != nil {
			a.learn(s.report)
		}
		if time.Since(unchangedSince) < a.waitFor(s.report.Leader) {
			a.removeCopy()
			continue
		}
		switch err := a.stand(ctx, s); {
		case err == nil:
			return s, true
		case !errors.Is(err, snapshot.ErrTableChanged) && !failing && ctx.Err() == nil:
			a.cfg.Log.Error().Err(err).Msg("no host makes the remote backups, and this one cannot begin")
			failing = true
		}
	}
	return state{}, false
}

// waitFor returns how long the table must have been unchanged before this host replaces a leader.
func (a *Agent) waitFor(leader directory.NodeID) (wait time.Duration) {
	if a.cfg.IsHeld() { // backups should have the build that runs the rooms, so every other host goes first
		return 2 * Patience
	}
	if leader != "" && leader.Name() == a.cfg.Node.Name() { // this process, or the one before it, whose copy may still be there
		return 0
	}
	if leader != "" {
		wait = Patience
	}
	if time.Since(a.started) > youth {
		wait += 2 * poll
	}
	return wait
}

// stand makes this host the leader, unless the table has changed since s.
func (a *Agent) stand(ctx context.Context, s state) error {
	r := a.known()
	if own := a.firstReport(); r.Status.To != own.Status.To || s.Rows[leaderRow] == nil {
		r = own
	}
	r.Leader, r.Status.Host = a.cfg.Node, a.cfg.Node.Name()
	rows, err := rowWith(leaderRow, r)
	if err == nil {
		err = s.write(ctx, a.cfg.Store, rows)
	}
	if err == nil {
		a.learn(r)
	}
	return err
}
