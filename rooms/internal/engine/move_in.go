package engine

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/sys/fault"
	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/hostcall"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/rooms/internal/engine/move"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

const (
	receiveTimeout   = 5 * time.Second        // for receiving all parts
	decisionTimeout  = 2 * time.Second        // for the source's decision; then the store is queried
	storeRetry       = 100 * time.Millisecond // between queries of the store
	undecidedTimeout = time.Minute            // without a decision or a store response, until the instance is discarded
)

// incomingMigration is a room that is migrating to this host. Its own goroutine decides the outcome. Until then it
// is a pending activation, and requests for the room wait.
type incomingMigration struct {
	move.ArriveCall
	kind    rooms.Kind
	from    source
	pending *pendingActivation

	parts  sync.Mutex // parts arrive in order, but possibly on concurrent calls
	data   []byte     // guarded by parts
	ready  prepared
	holder snapshot.Holder

	whole     chan struct{} // closed when the instance is prepared, and ready and holder are set
	decisions chan decision
	over      chan struct{} // closed when the outcome is decided, and ran is set
	ran       bool          // the instance was started
}

// source is the link over which a room arrives.
type source interface{ Done() <-chan struct{} }

// decision is the source's command for a prepared instance: start at an epoch or, if that is 0, discard it.
type decision struct {
	epoch wire.Epoch
	got   chan error // capacity 1
}

// maxDecided is the number of past outcomes remembered. The oldest is evicted.
const maxDecided = 4096

// incomingMigrations receives migrating rooms, and remembers the outcomes of past ones.
type incomingMigrations struct {
	cfg        *Config
	log        zerolog.Logger
	metrics    *metrics
	table      *roomTable
	lease      *lease.Lease
	supervisor *Supervisor
	starter    roomStarter

	mu      sync.Mutex
	all     map[snapshot.Nonce]*incomingMigration // guarded by mu
	bytes   int                                   // of all; guarded by mu
	decided recent.Map[snapshot.Nonce, bool]      // whether the instance ran; guarded by mu
}

var errNoMigration = wire.Refuse(wire.CodeNoRoom, "no such incoming migration")

// deliver passes the source's decision to a migration and waits for the result. If the outcome is already decided, it
// returns that. Discarding an unknown migration succeeds.
func (in *incomingMigrations) deliver(ctx context.Context, n snapshot.Nonce, o decision) error {
	in.mu.Lock()
	a := in.all[n]
	ran, decided := in.decided.Get(n)
	in.mu.Unlock()
	switch {
	case decided:
		return o.reply(ran, "already decided")
	case a == nil && o.epoch == 0:
		return nil
	case a == nil:
		return errNoMigration
	}
	o.got = make(chan error, 1)
	select {
	case a.decisions <- o:
		return <-o.got
	case <-a.over:
		return o.reply(a.ran, "already decided")
	case <-ctx.Done():
		return ctx.Err()
	}
}

// reply returns the response to the source. Only a rejected start proves that the instance will never run, which allows
// the source to take the room back.
func (o decision) reply(ran bool, how string) error {
	switch {
	case o.epoch == 0 && ran:
		return wire.Refuse(wire.CodeRoomExists, "instance has already started")
	case o.epoch == 0 || ran:
		return nil
	}
	return wire.Refuse(move.CodeNotStarted, "instance was not started: "+how)
}

// end removes a migration whose outcome is decided.
func (in *incomingMigrations) end(a *incomingMigration) {
	in.mu.Lock()
	defer in.mu.Unlock()
	n := snapshot.Nonce(a.Nonce)
	delete(in.all, n)
	in.bytes -= a.Size
	in.decided.Put(n, a.ran)
}

// arrive accepts one part of a room.
func (in *incomingMigrations) arrive(ctx context.Context, from source, body []byte) ([]byte, error) {
	var c move.ArriveCall
	err := hostcall.Decode(body, &c)
	if err == nil {
		if bad := c.Check(); bad != nil {
			err = wire.Refuse(wire.CodeBadRequest, "invalid incoming migration: "+bad.Error())
		}
	}
	if err != nil {
		return nil, err
	}
	a, err := in.expect(c, from)
	if err != nil {
		return nil, err
	}
	return in.take(a, c)
}

// expect finds the migration that a part belongs to. The first part creates it.
func (in *incomingMigrations) expect(c move.ArriveCall, from source) (*incomingMigration, error) {
	n := snapshot.Nonce(c.Nonce)
	in.table.mu.Lock()
	defer in.table.mu.Unlock()
	in.mu.Lock()
	defer in.mu.Unlock()
	if a := in.all[n]; a != nil {
		return a, nil
	}
	k, err := in.starter.canStartLocked(c.Room, wire.ModeJoin)
	switch {
	case err != nil:
		return nil, err
	case c.Off != 0:
		return nil, errNoMigration
	case in.table.live[c.Room] != nil || in.table.pending[c.Room] != nil:
		return nil, &wire.Error{Code: wire.CodeBusy, RetryMS: 200, Text: "room is already running or starting on this host"}
	case len(in.all) >= in.cfg.MaxArrivals || in.bytes+c.Size > in.cfg.ArrivalBytes:
		return nil, &wire.Error{Code: wire.CodeBusy, RetryMS: 100, Text: "too many concurrent incoming migrations"}
	}
	a := &incomingMigration{
		ArriveCall: c, kind: k, from: from, holder: in.lease.Holder(),
		// No request uses this mode, so all waiters retry.
		pending: &pendingActivation{id: c.Room, kind: k, mode: wire.ModeAny, done: make(chan struct{})},
		data:    make([]byte, 0, c.Size),
		whole:   make(chan struct{}), decisions: make(chan decision), over: make(chan struct{}),
	}
	a.ArriveCall.Data = nil
	in.all[n], in.bytes = a, in.bytes+c.Size
	in.table.pending[c.Room] = a.pending
	ctx := in.table.ctx
	in.table.running.Go(func() { in.run(ctx, a) })
	return a, nil
}

// take adds a part. After the last one it prepares the instance.
func (in *incomingMigrations) take(a *incomingMigration, c move.ArriveCall) ([]byte, error) {
	a.parts.Lock()
	defer a.parts.Unlock()
	if c.Off != len(a.data) || c.Size != a.Size || c.Room != a.Room {
		return nil, wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("part of room %s at offset %d: want offset %d", c.Room, c.Off,
			len(a.data)))
	}
	if a.data = append(a.data, c.Data...); len(a.data) < a.Size {
		return nil, nil
	}
	from := startState{
		body: a.data[:a.Body], migrationState: a.data[a.Body:], seq: a.Saves, version: a.State,
		journal: snapshot.Journal{Base: a.Journal}, maxTransit: move.SendTimeout,
	}
	ready, err := in.starter.prepare(a.kind, a.Current(), from, time.Now())
	if err != nil {
		in.log.Error().Err(err).Str("room", string(a.Room)).Msg(reason.LogMigrationNotLoaded)
		return nil, wire.Refuse(wire.CodeRefused, "the room's state does not load: "+err.Error())
	}
	if err := acceptTerms(ready, a.Terms); err != nil {
		return nil, err
	}
	fault.Point("arrive.prepared")
	a.ready, a.data = ready, nil
	close(a.whole)
	return hostcall.Encode(move.ArriveReply{Holder: a.holder}), nil
}

// run waits for the source's decision. If none arrives, the store decides.
func (in *incomingMigrations) run(ctx context.Context, a *incomingMigration) {
	result, got := in.decide(ctx, a)
	in.metrics.arrived.WithLabelValues(result).Inc()
	if a.ran = result == "begun" || result == "found"; !a.ran {
		a.pending.err = &wire.Error{Code: wire.CodeUnavailable, RetryMS: 100, Text: "room did not migrate to this host"}
	}
	in.end(a)
	in.table.endActivation(a.pending)
	close(a.over)
	if got.got != nil {
		got.got <- got.reply(a.ran, result)
	}
}

// decide starts or discards the instance. It also returns the decision that it followed, which needs a response.
func (in *incomingMigrations) decide(ctx context.Context, a *incomingMigration) (result string, o decision) {
	late := time.NewTimer(receiveTimeout)
	defer late.Stop()
	select {
	case <-a.whole:
	case o := <-a.decisions:
		return in.applyDecision(a, o), o
	case <-a.from.Done():
	case <-late.C:
	case <-ctx.Done():
		return "shutdown", o
	}
	// If the link closed after the last part, the source may have handed off the claim.
	if !isDone(a.whole) {
		return "broken_off", o
	}
	late.Reset(decisionTimeout)
	select {
	case o := <-a.decisions:
		return in.applyDecision(a, o), o
	case <-a.from.Done():
	case <-late.C:
	case <-ctx.Done():
		return "shutdown", o
	}
	return in.pollOwner(ctx, a)
}

// applyDecision follows the source's decision. A start before the last part is invalid, and discards the instance.
func (in *incomingMigrations) applyDecision(a *incomingMigration, o decision) string {
	if o.epoch == 0 || !isDone(a.whole) {
		return "forgotten"
	}
	return in.start(a, o.epoch, "begun")
}

// pollOwner polls the store until this host owns the room, or the source can no longer hand it off.
func (in *incomingMigrations) pollOwner(ctx context.Context, a *incomingMigration) (string, decision) {
	end := time.Now().Add(undecidedTimeout)
	for time.Now().Before(end) {
		gone := isDone(a.from.Done())
		epoch, mine, err := in.owns(ctx, a)
		switch {
		case err == nil && mine:
			return in.start(a, epoch, "found"), decision{}
		case err == nil && gone:
			return "not_handed_off", decision{}
		}
		again := time.NewTimer(storeRetry)
		select {
		case o := <-a.decisions:
			again.Stop()
			return in.applyDecision(a, o), o
		case <-again.C:
		case <-ctx.Done():
			again.Stop()
			return "shutdown", decision{}
		}
	}
	return "no_answer", decision{}
}

// owns reports whether the room was handed to this host under the agreed nonce.
func (in *incomingMigrations) owns(ctx context.Context, a *incomingMigration) (epoch wire.Epoch, mine bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	res, err := in.cfg.Store.Load(ctx, []wire.RoomID{a.Room})
	if err != nil || len(res) != 1 {
		return 0, false, fmt.Errorf("load owner of room %s: %w", a.Room, errors.Join(err, ctx.Err()))
	}
	if errors.Is(res[0].Err, snapshot.ErrUnknown) {
		return 0, false, res[0].Err
	}
	c := res[0].Claim
	return c.Epoch, !res[0].Closed && c.Nonce == snapshot.Nonce(a.Nonce) && res[0].Holder == a.holder, nil
}

// start runs the prepared instance under its claim.
func (in *incomingMigrations) start(a *incomingMigration, epoch wire.Epoch, how string) string {
	fault.Point("arrive.before-begin")
	c := a.Current()
	c.Epoch, c.Nonce = epoch, snapshot.Nonce(a.Nonce)
	r, err := in.starter.start(a.kind, grant{ClaimResult: snapshot.ClaimResult{Claim: c}, Lease: a.holder}, a.ready,
		startState{seq: a.Saves, journal: snapshot.Journal{Base: a.Journal}}, time.Now())
	if err != nil {
		in.log.Error().Err(err).Str("room", string(a.Room)).Msg("failed to start migrated room")
		in.supervisor.loadFailed(a.Room, err)
		return "start_failed"
	}
	r.origin = OriginMoved
	if !in.starter.addLive(r) {
		return "lease_lost"
	}
	fault.Point("arrive.begun")
	a.pending.loc = r.location()
	in.cfg.placed(a.pending.loc)
	r.log().Info().Int("bytes", a.Size).Str("by", how).Msg("room migrated here")
	return how
}

var _ source = (*link.Link)(nil)
