package gateway

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/wire"
)

// recovery looks for the host of a room that has members here and has lost its host.
type recovery struct {
	g     *Gateway
	route *route
	began time.Time
	// unreachable is the node that this gateway could not reach at the last try, "" if there was none.
	unreachable directory.NodeID
}

// Bounds on the tries of a recovery, and pauses between them.
const (
	recoverPause    = 15 * time.Millisecond
	maxRecoverPause = time.Second
	brokenPause     = 5 * time.Second // the longest while the room's saved state does not load
	recoverWithin   = 6 * time.Second // for one try: a host may be waiting for a lease to end
	redialWithin    = 300 * time.Millisecond
)

// recoverRoute starts a recovery. last is the link that the room was behind, nil if the room is known to have left it.
func (g *Gateway) recoverRoute(r *route, last *hostLink) bool {
	rec := &recovery{g: g, route: r, began: time.Now()}
	return g.spawn(func() { rec.run(last) })
}

// suspect has the directory look into whether a node is gone, once at a time for each node.
func (g *Gateway) suspect(node directory.NodeID) {
	g.spawnOnce(g.suspects, node, func() {
		if g.cfg.Directory.Suspect(g.ctx, node) {
			g.log.Warn().Str("host", string(node)).Msg("host is gone")
		}
	})
}

func (rec *recovery) run(last *hostLink) {
	ctx := rec.g.ctx
	if last != nil && rec.awaitLastHost(ctx, last) {
		rec.finish("redialled")
		return
	}
	rec.began = time.Now()
	most := maxRecoverPause
	for wait := recoverPause; ; wait = min(2*wait, most) {
		err := rec.try(ctx)
		if most = maxRecoverPause; rec.noteBroken(err) {
			most = brokenPause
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
			rec.sendElsewhere(err)
			rec.finish("cut_off")
			return
		}
		pause(ctx, wait/2+rand.N(wait))
	}
}

// finish ends the recovery, and starts another if the room has lost its host again meanwhile.
func (rec *recovery) finish(result string) {
	r := rec.route
	rec.g.metrics.found.WithLabelValues(result).Inc()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.recovering = false
	r.retireIfEmptyLocked()
	if r.host == nil && !r.retired && rec.g.ctx.Err() == nil && r.needsReattachLocked() {
		r.recovering = rec.g.recoverRoute(r, nil)
	}
}

// awaitLastHost dials the last host while that restarts in place: its next process has the room, and no other host may.
func (rec *recovery) awaitLastHost(ctx context.Context, last *hostLink) bool {
	for {
		if rec.redial(ctx, last) {
			return true
		}
		if !rec.g.restarting(last.node) || ctx.Err() != nil || !rec.hostMissing() {
			return false
		}
		pause(ctx, recoverPause)
	}
}

// hostMissing reports whether the room still has members here but no host.
func (rec *recovery) hostMissing() bool {
	r := rec.route
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.host == nil && !r.retired
}

// redial dials the last host: a link may break although both its ends are well.
func (rec *recovery) redial(ctx context.Context, last *hostLink) bool {
	r := rec.route
	r.mu.Lock()
	at := r.at
	over := at.Epoch <= r.passed
	r.mu.Unlock()
	if over || at.Node != last.node {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, rec.g.cfg.timeouts.redial)
	defer cancel()
	h, err := rec.g.dialHost(ctx, at)
	return err == nil && rec.bind(h, at) == nil
}

// try looks the room up once.
func (rec *recovery) try(ctx context.Context) error {
	select {
	case rec.g.recoveries <- struct{}{}:
		defer func() { <-rec.g.recoveries }()
	case <-ctx.Done():
		return ctx.Err()
	}
	ask, wanted := rec.request()
	if !wanted {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, rec.tryTimeout())
	defer cancel()
	at, err := rec.g.cfg.Directory.Resolve(ctx, ask)
	if err != nil {
		rec.unreachable = ask.Not
		return err
	}
	h, err := rec.g.dialHost(ctx, at)
	if err != nil {
		rec.unreachable = at.Node
		return err
	}
	rec.unreachable = ""
	if err = rec.bind(h, at); err != nil {
		rec.g.cfg.Directory.Forget(at.Room, at.Epoch)
	}
	return err
}

// request returns what to ask the directory. Returns false if the room has been found in another way, or if it has no
// members here any more.
func (rec *recovery) request() (directory.Request, bool) {
	r := rec.route
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.host != nil || r.retired {
		return directory.Request{}, false
	}
	q := directory.Request{Room: r.room, Mode: wire.ModeJoin, After: max(r.passed, r.at.Epoch)}
	if !rec.g.cfg.Mesh.Up(string(r.at.Node)) { // a host with a link may start the room again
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

// tryTimeout bounds the next try. The first ones end in time to notice that this gateway is cut off.
func (rec *recovery) tryTimeout() time.Duration {
	if left := rec.g.limits.CutOff - time.Since(rec.began); left > 0 {
		return left
	}
	return recoverWithin
}

// endIfFinal ends the memberships if another try won't change the answer, and reports whether that is so.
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
	if r.host != nil { // it has been found in another way
		return true
	}
	r.endAllLocked(code, e.Text)
	return true
}

// noteBroken records whether the last try found the room broken, for tellWaiting. Its members stay: they get the room
// back as soon as it is repaired, and no other gateway has it sooner.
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

// shouldGiveUp reports whether clients are better off at another gateway: other nodes find the room's host alive but
// this one can't reach it, or the room has not been found for long.
func (rec *recovery) shouldGiveUp() bool {
	since := time.Since(rec.began)
	if since > rec.g.limits.FindFor {
		return true
	}
	return since >= rec.g.limits.CutOff && rec.unreachable != "" &&
		!rec.g.cfg.Mesh.Up(string(rec.unreachable)) && rec.g.cfg.Directory.Up(rec.unreachable)
}

// sendElsewhere closes the connections of the room's members. Their memberships live on, and any gateway accepts their
// tokens.
func (rec *recovery) sendElsewhere(cause error) {
	r := rec.route
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.host != nil {
		return
	}
	rec.g.log.Warn().Err(cause).Str("room", string(r.room)).Str("host", string(rec.unreachable)).
		Dur("for_ms", time.Since(rec.began)).Msg("room can't be reached: its members are sent elsewhere")
	for _, s := range r.members {
		s.conn.close(wire.CloseCutOff, "this gateway can't reach the room's host")
	}
}
