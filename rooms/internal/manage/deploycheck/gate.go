package deploycheck

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/quiet"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/ops/rehearsal"
	"github.com/limpet-games/limpet/snapshot"
)

const (
	// A waiting host reads the store after firstPoll, and then at intervals that double up to maxPoll.
	firstPoll = 25 * time.Millisecond
	maxPoll   = time.Second
	// outagePoll is the interval until the store has responded once. The build has probably run before, so rooms are waiting.
	outagePoll  = 100 * time.Millisecond
	pollTimeout = 5 * time.Second
	// abandonedAfter is how long a record must stay the same before another host takes the rehearsal over.
	abandonedAfter = 10 * time.Second
	// retryAfter is the pause after a rehearsal that could not finish.
	retryAfter  = 5 * time.Second
	logInterval = 10 * time.Second
)

type gateConfig struct {
	Node     directory.NodeID
	Build    version.Identity
	Store    snapshot.Tables
	Change   func(context.Context) (change, error)
	Rehearse procedure
	Log      zerolog.Logger
}

// A Gate keeps a host from taking rooms until its build is accepted. It opens once, and never closes again. A nil Gate is open.
// Its methods are safe for concurrent use.
type Gate struct {
	cfg    gateConfig
	log    zerolog.Logger // rate-limited
	opened chan struct{}
	shown  atomic.Pointer[record] // nil until the store has said that the build is not accepted

	// Owned by Run.
	running   sync.WaitGroup
	own       *job // nil unless this host is the one that rehearses
	failedAt  time.Time
	refusal   string // the verdict of own
	last      record // as it was read last
	changedAt time.Time
}

func newGate(cfg gateConfig) *Gate {
	return &Gate{cfg: cfg, log: quiet.Log(cfg.Log, 1, logInterval), opened: make(chan struct{})}
}

var alwaysOpen = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// Opened returns a channel that is closed when the gate opens.
func (g *Gate) Opened() <-chan struct{} {
	if g == nil {
		return alwaysOpen
	}
	return g.opened
}

// A RefusedError means that a build has failed its rehearsal.
type RefusedError struct {
	Reason string // one line
	ID     string // by which the operator accepts it
}

func (e *RefusedError) Error() string {
	return fmt.Sprintf("%s; to run it anyway, start its hosts with LIMPET_ACCEPT_BUILD=%s", e.Reason, e.ID)
}

var errUnknown = errors.New("the store has not said yet whether this build is accepted")

// Check returns nil if the gate is open, and otherwise the reason why not. That is a [*RefusedError] after a failed rehearsal.
func (g *Gate) Check() error {
	select {
	case <-g.Opened():
		return nil
	default:
	}
	switch r := g.shown.Load(); {
	case r == nil:
		return errUnknown
	case r.Refusal != "":
		return &RefusedError{r.Refusal, r.acceptID}
	case r.Failure != "":
		return fmt.Errorf("%s cannot finish the rehearsal of build %s, and tries again: %s", r.Host.Name(), g.cfg.Build.Name, r.Failure)
	default:
		return fmt.Errorf("%s is rehearsing build %s: %d stored rooms so far", r.Host.Name(), g.cfg.Build.Name, r.Rooms)
	}
}

// Holds reports whether the gate is closed because the build is known not to be accepted, rather than for want of the store.
func (g *Gate) Holds() bool { return g.Check() != nil && g.shown.Load() != nil }

// Run waits until the build is accepted or ctx is done. It then calls during, which must prepare the host for rooms and call its
// argument. That opens the gate, and returns when ctx is done.
func (g *Gate) Run(ctx context.Context, during func(context.Context, func(context.Context) error) error) error {
	if !g.await(ctx) {
		return nil
	}
	return during(ctx, func(ctx context.Context) error {
		close(g.opened)
		<-ctx.Done()
		return nil
	})
}

// await reports whether the build was accepted before ctx was done.
func (g *Gate) await(ctx context.Context) bool {
	defer g.running.Wait()
	defer g.stopOwn()
	for interval := firstPoll; ; interval = min(2*interval, maxPoll) {
		accepted, err := g.poll(ctx)
		switch {
		case accepted:
			return true
		case err != nil && g.shown.Load() == nil: // the host reports outages of the store
			interval = outagePoll
		case err != nil && !errors.Is(err, snapshot.ErrTableChanged) && ctx.Err() == nil:
			g.log.Warn().Err(err).Msg("cannot follow the rehearsal of this build; retrying")
		}
		var finished <-chan struct{}
		if g.own != nil && !g.own.isDone() {
			finished = g.own.done
		}
		select {
		case <-finished:
		case <-time.After(interval):
		case <-ctx.Done():
			return false
		}
	}
}

// poll follows the rehearsal of another host or, if there is none, advances this host's own.
func (g *Gate) poll(ctx context.Context) (accepted bool, err error) {
	call, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	c, err := g.cfg.Change(call)
	if c.accepted || err != nil {
		return c.accepted, err
	}
	t, err := readTable(call, g.cfg.Store)
	if err != nil {
		return false, err
	}
	r := t.records[c.key]
	if r.Passed {
		return true, nil
	}
	if g.isAnothers(r) {
		g.stopOwn()
		g.show(r, c)
		return false, nil
	}
	r = g.report(r.Beat + 1)
	if err := t.write(call, c.key, r); err != nil {
		return false, err
	}
	if g.own == nil && time.Since(g.failedAt) >= retryAfter {
		g.own = startJob(ctx, g.running.Go, c.key, g.cfg.Rehearse)
	}
	if !r.Passed {
		g.show(r, c)
	}
	return r.Passed, nil
}

// isAnothers reports whether another host keeps r up to date. An earlier process of this host does not.
func (g *Gate) isAnothers(r record) bool {
	if r.Host != g.last.Host || r.Beat != g.last.Beat {
		g.last, g.changedAt = r, time.Now()
	}
	isOthers := r.Host != "" && r.Host.Name() != g.cfg.Node.Name()
	return isOthers && time.Since(g.changedAt) < abandonedAfter
}

// report returns the record of this host's rehearsal.
func (g *Gate) report(beat uint64) record {
	r := record{Host: g.cfg.Node, Beat: beat, Time: time.Now()}
	switch {
	case g.own == nil && time.Since(g.failedAt) < retryAfter:
		r.Failure = g.last.Failure
	case g.own == nil:
	case !g.own.isDone():
		r.Rooms = int(g.own.rooms.Load())
	case g.own.err != nil:
		g.cfg.Log.Warn().Err(g.own.err).Msg("cannot finish the rehearsal of this build; retrying")
		r.Failure = rehearsal.Summarize(g.own.err)
		g.own, g.failedAt = nil, time.Now()
	default:
		r.Refusal = g.verdict()
		r.Passed = r.Refusal == ""
	}
	return r
}

// verdict logs the findings of this host's finished rehearsal, and returns the reason to refuse the build, or "".
func (g *Gate) verdict() string {
	if g.refusal != "" {
		return g.refusal
	}
	err := g.own.findings.Check(g.cfg.Build.Name, rehearsal.Policy{}, func(line string) { g.cfg.Log.Info().Msg(line) })
	if err != nil {
		g.cfg.Log.Error().Err(err).Msg("this build has failed its rehearsal")
		g.refusal = rehearsal.Summarize(err)
	}
	return g.refusal
}

func (g *Gate) stopOwn() {
	if g.own != nil {
		g.own.cancel()
	}
	g.own, g.refusal = nil, ""
}

// show makes r the reason why the gate is closed, and logs it.
func (g *Gate) show(r record, c change) {
	r.acceptID = c.id
	before := g.shown.Swap(&r)
	switch isNew := before == nil || before.Refusal != r.Refusal; {
	case r.Refusal == "":
		g.log.Info().Msg("not taking rooms yet: " + g.Check().Error())
	case isNew:
		g.cfg.Log.Error().Msg("not taking rooms: " + g.Check().Error())
	}
}
