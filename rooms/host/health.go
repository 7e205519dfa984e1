package host

import (
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/health"
	"github.com/limpet-games/limpet/internal/program/site/routes"
	"github.com/limpet-games/limpet/rooms/internal/engine"
	"github.com/limpet-games/limpet/rooms/internal/engine/drain"
	"github.com/limpet-games/limpet/rooms/internal/manage"
	"github.com/limpet-games/limpet/snapshot"
)

// checkHealth reports the problems that a room host's metrics do not show, and the operations that it rejects.
func checkHealth(l *health.Findings, m *manage.Host, maxRooms int) {
	h := m.Engine
	if isVolatile(h.Health.Err()) { // the host has refused a new store, so it has no rooms
		l.Found(health.StoreVolatile, "no store is begun on it")
		l.Status = statusOf(h, l)
		return
	}
	if !h.Health.Starved() {
		checkStore(l, h.Health.Err())
	}
	if !h.Health.Lease.Granted() {
		l.Found(health.NoLease, "")
	}
	l.Wrong(health.ClaimsRejected, h.CheckClaims())
	l.Wrong(health.RemindersRejected, h.CheckReminders())
	l.Wrong(health.StoresDiffer, h.Health.CheckSplit())
	l.Restored = h.Health.Loss.Restored()
	if kinds := h.Supervisor.QuarantinedKinds(); len(kinds) > 0 {
		l.Found(health.KindQuarantined, "kinds: "+strings.Join(kinds, ", "))
	}
	if rooms, latest := m.Copies.RecentLosses(); rooms > 0 {
		l.Counted(health.DataLost, rooms, 0, latest)
	} else if loss := m.Copies.RecordedLoss(); loss != "" {
		l.Found(health.OriginalsKept, loss)
	}
	if rooms, example := m.Troubles.Count(false); rooms > 0 {
		l.Counted(health.CallsFailed, rooms, 0, example)
	}
	if rooms, example := m.Troubles.Count(true); rooms > 0 {
		l.Counted(health.TimersSpin, rooms, 0, example)
	}
	if rooms := h.Rooms(); rooms >= maxRooms {
		l.Found(health.HostsFull, fmt.Sprintf("%d of at most %d rooms", rooms, maxRooms))
	}
	if f, known := h.Health.Fill(); known && f.Limit > 0 && f.Used*100 >= f.Limit*storeFillWarning {
		l.Found(health.StoreFilling, fmt.Sprintf("%s uses %d%% of %d MiB", f.Part, f.Used*100/f.Limit, f.Limit>>20))
	}
	l.Forbid("restart", h.Handover.Check())
	l.Forbid("move", h.Health.CheckMoves())
	l.Status = statusOf(h, l)
}

// checkRoutes reports the HTTP routes that mostly fail. An outage of the store has its own alert, and should leave no
// other behind.
func checkRoutes(l *health.Findings, h *engine.Host, failures *routes.Failures) {
	if h.Health.Err() != nil {
		failures.Forget()
	}
	if failing := failures.Failing(); failing != "" {
		l.Found(health.RoutesFail, failing)
	}
}

const storeFillWarning = 85 // percent of the store's capacity

func checkStore(l *health.Findings, err error) {
	t := troubleOf(err)
	known := t != nil
	switch {
	case err == nil:
	case errors.Is(err, snapshot.ErrFull) && known:
		l.Found(health.StoreFull, t.Error())
	case errors.Is(err, snapshot.ErrFull):
		l.Found(health.StoreFull, err.Error())
	case known:
		l.Found(health.StoreRefuses, t.Error())
	default:
		l.Found(health.StoreSilent, rootOf(err))
	}
}

// rootOf returns an error's root cause, with the remote address for a network error.
func rootOf(err error) string {
	var about string
	if op := (*net.OpError)(nil); errors.As(err, &op) && op.Addr != nil {
		about = op.Addr.String() + ": "
	}
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return about + err.Error()
}

// statusOf returns the host's status: restarting, starting, draining, drained or ok.
func statusOf(h *engine.Host, l *health.Findings) string {
	phase, last := h.Handover.Phase(), h.Drainer.Status()
	switch {
	case phase != "serving":
		return phase
	case !h.Drainer.Draining():
		return api.StatusOK
	case last.State == drain.Failed:
		l.Counted(health.DrainFails, last.Left, last.Total, last.Error)
		return api.StatusOK
	}
	l.Found(health.DrainLasts, "")
	if last.State == drain.Done {
		return api.StatusDrained
	}
	return api.StatusDraining
}
