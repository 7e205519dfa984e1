package routing

import (
	"context"
	"errors"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/wire"
)

// recovery finds the new host of a route that has lost its host.
type recovery struct {
	router *Router
	route  *route
	began  time.Time
	// unreachable is the node that the last attempt could not reach, or empty.
	unreachable directory.NodeID
	// found is the host that the last successful lookup returned, and foundAt is when one first did.
	found   directory.NodeID
	foundAt time.Time
}

// recoverTimeout is for one attempt: a host may be waiting for a lease to expire.
const recoverTimeout = 6 * time.Second

// The mean delay between the attempts of a recovery grows from 15 ms to 1 s, or to 5 s while the room's saved state fails
// to load.
var (
	recoverBackoff = retry.Backoff{Initial: 22500 * time.Microsecond, Max: 1500 * time.Millisecond, Jitter: 2.0 / 3}
	brokenBackoff  = retry.Backoff{Initial: recoverBackoff.Initial, Max: 5 * recoverBackoff.Max, Jitter: recoverBackoff.Jitter}
)

// recoverRoute starts a recovery. last is the room's previous link, or nil if the room is known to have left that host.
func (rt *Router) recoverRoute(r *route, last *hostLink) bool {
	rec := &recovery{router: rt, route: r, began: time.Now()}
	return rt.group.Spawn(func() { rec.run(last) })
}

func (rec *recovery) run(last *hostLink) {
	if last != nil && rec.awaitLastHost(rec.router.group.Context(), last) {
		rec.finish("redialled")
		return
	}
	rec.began = time.Now()
	rec.search()
}

// search looks the room up until the recovery ends.
func (rec *recovery) search() {
	ctx := rec.router.group.Context()
	for attempt := 0; ; attempt++ {
		err := rec.try(ctx)
		backoff := recoverBackoff
		if rec.noteBroken(err) {
			backoff = brokenBackoff
		}
		if rec.unreachable != "" && rec.router.hosts.restarting(rec.unreachable) {
			rec.foundAt = time.Now() // no gateway can reach it, and its next process counts as a new host
		}
		var e *wire.Error
		switch {
		case err == nil:
			rec.finish("found")
			return
		case ctx.Err() != nil:
			rec.finish("shutdown")
			return
		case errors.As(err, &e) && rec.endIfFinal(e):
			rec.finish(e.Code.String())
			return
		case rec.shouldGiveUp():
			rec.disconnectMembers(err)
			rec.finish("cut_off")
			return
		}
		retry.Sleep(ctx, backoff.Delay(attempt))
	}
}

// finish ends the recovery, and starts another if the room has lost its host again meanwhile.
func (rec *recovery) finish(result string) {
	r := rec.route
	rec.router.metrics.Recoveries.WithLabelValues(result).Inc()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.recovering = false
	r.retireIfEmptyLocked()
	if r.host == nil && !r.retired && rec.router.group.Context().Err() == nil && r.needsReattachLocked() {
		r.recovering = rec.router.recoverRoute(r, nil)
	}
}

// awaitLastHost redials the previous host, and keeps doing so during its handover: its next process gets the room, and
// no other host may. It reports whether the route is bound again.
func (rec *recovery) awaitLastHost(ctx context.Context, last *hostLink) bool {
	for range restartPoll.Attempts(ctx) {
		if rec.redial(ctx, last) {
			return true
		}
		if !rec.router.hosts.restarting(last.node) || !rec.hostMissing() {
			break
		}
	}
	return false
}

// hostMissing reports whether the room still has members here but no host.
func (rec *recovery) hostMissing() bool {
	r := rec.route
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.host == nil && !r.retired
}

// redial dials the previous host, because a link can break while both ends are healthy.
func (rec *recovery) redial(ctx context.Context, last *hostLink) bool {
	r := rec.route
	r.mu.Lock()
	at := r.at
	over := at.Epoch <= r.passed
	r.mu.Unlock()
	if over || at.Node != last.node {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, rec.router.cfg.Limits.RedialWithin)
	defer cancel()
	h, err := rec.router.hosts.dial(ctx, at)
	return err == nil && rec.bind(h, at) == nil
}

// try looks the room up once.
func (rec *recovery) try(ctx context.Context) error {
	if err := rec.router.routes.beginLookup(ctx); err != nil {
		return err
	}
	defer rec.router.routes.endLookup()
	ask, wanted := rec.request()
	if !wanted {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, rec.tryTimeout())
	defer cancel()
	at, err := rec.router.cfg.Directory.Resolve(ctx, ask)
	if err != nil {
		rec.unreachable = ask.Not
		return err
	}
	if at.Node != rec.found {
		rec.found, rec.foundAt = at.Node, time.Now()
	}
	h, err := rec.router.hosts.dial(ctx, at)
	if err != nil {
		rec.unreachable = at.Node
		return err
	}
	rec.unreachable = ""
	if err = rec.bind(h, at); err != nil {
		rec.router.cfg.Directory.Forget(at.Room, at.Epoch)
	}
	return err
}

// request returns the lookup to make. It returns false if the route has been bound or retired in the meantime.
func (rec *recovery) request() (directory.Request, bool) {
	r := rec.route
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.host != nil || r.retired {
		return directory.Request{}, false
	}
	q := directory.Request{Room: r.room, Mode: wire.ModeJoin, After: max(r.passed, r.at.Epoch)}
	if !rec.router.cfg.Mesh.Up(string(r.at.Node)) { // a connected host may restart the room itself
		q.Not = r.at.Node
	}
	return q, true
}

func (rec *recovery) bind(h *hostLink, at directory.Location) error {
	r := rec.route
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.retired {
		return nil
	}
	return r.bindLocked(h, at)
}

// tryTimeout returns the timeout for the next attempt. Early attempts end in time to detect that this gateway is
// partitioned.
func (rec *recovery) tryTimeout() time.Duration {
	if left := rec.untilCutOff(); left > 0 {
		return left
	}
	return recoverTimeout
}

// untilCutOff returns how much longer the room's host may be unreachable. A new host gets the full time.
func (rec *recovery) untilCutOff() time.Duration {
	return rec.router.limits.CutOff - min(time.Since(rec.began), time.Since(rec.foundAt))
}

// endIfFinal ends the memberships if the error is permanent, and reports whether it is.
func (rec *recovery) endIfFinal(e *wire.Error) bool {
	r := rec.route
	code := e.Code
	switch code {
	case wire.CodeNoRoom:
		code = wire.CodeEnded
	case wire.CodeEnded, wire.CodeRoomClosed, wire.CodeStateLost:
	default:
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.host != nil { // bound in the meantime
		return true
	}
	r.endAllLocked(code, e.Text)
	return true
}

// noteBroken records, for queueWaitingLocked, whether the last attempt found the room broken. Its members stay
// connected: they get the room back once it is repaired, and no other gateway would have it sooner.
func (rec *recovery) noteBroken(err error) bool {
	r := rec.route
	is := err != nil && wire.CodeOf(err).Code == wire.CodeRoomBroken
	if is {
		rec.began = time.Now()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.broken = is
	return is
}

// presumer is implemented by a Directory that knows of unproven crashes. See [directory.FailureDetector.PresumedGone].
type presumer interface {
	PresumedGone(node directory.NodeID) bool
}

// shouldGiveUp reports whether clients should try another gateway: either this one cannot reach a host that the cluster
// considers alive, or the recovery has timed out.
func (rec *recovery) shouldGiveUp() bool {
	if time.Since(rec.began) > rec.router.limits.FindFor {
		return true
	}
	if d, ok := rec.router.cfg.Directory.(presumer); ok && d.PresumedGone(rec.unreachable) {
		return false
	}
	return rec.untilCutOff() <= 0 && rec.unreachable != "" &&
		!rec.router.cfg.Mesh.Up(string(rec.unreachable)) && rec.router.cfg.Directory.Up(rec.unreachable)
}

// disconnectMembers closes the connections of the room's members. Their memberships remain, and they can resume through
// any gateway.
func (rec *recovery) disconnectMembers(cause error) {
	r := rec.route
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.host != nil {
		return
	}
	rec.router.cfg.Log.Warn().Err(cause).Str("room", string(r.room)).Str("host", string(rec.unreachable)).
		Dur("for_ms", time.Since(rec.began)).Msg(reason.LogRoomUnreachable)
	r.noteCutOffLocked()
	for _, s := range r.members {
		s.conn.CutOff("this gateway cannot reach the room's host")
	}
}
