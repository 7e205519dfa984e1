package host

import (
	"context"
	"net/http"
	"strings"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/isolate"
	"github.com/limpet-games/limpet/internal/base/sys/pressure"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/ops/access"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/health"
	"github.com/limpet-games/limpet/internal/ops/signin"
	"github.com/limpet-games/limpet/rooms/internal/engine"
	"github.com/limpet-games/limpet/rooms/internal/manage"
	"github.com/limpet-games/limpet/rooms/internal/manage/rekey"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// commands executes the admin API's commands on this host.
type commands struct {
	*manage.Host
	*restarter
	*losses
}

// serveOperations registers this host's readiness checks and admin API. It returns the way to players' accounts.
func (s *settings) serveOperations(p *daemon.Wiring, m *manage.Host, store snapshot.Store, cluster *daemon.Cluster,
	service *directory.Service, resolver *directory.Resolver, monitor *pressure.Monitor,
	isolated *isolation, restart *restarter) signin.Cluster {
	h := m.Engine
	local := s.store.local // nil with Redis
	rules := access.New(access.Config{Cluster: cluster, Store: h.Tables(), Metrics: p.Metrics})
	h.UseRules(rules.Admit)
	p.Parts.Add("bans and maintenance", rules.Run)
	seals := rekey.New(rekey.Config{Store: store, LostKeys: s.store.lostKeys, Log: p.Log})
	p.Parts.Add("seals of the tables", seals.Run)
	p.Ops.Ready("cluster", cluster.Joined)
	p.Ops.Ready("rooms", h.Ready)
	p.Ops.Ready("backup", h.Health.Loss.CheckCompared)
	p.Ops.Ready("claims", h.CheckClaims)
	p.Ops.Warn("clock", cluster.Mesh.Clock().Wrong)
	p.Ops.Warn("other stores", h.Health.CheckSplit)
	p.Ops.Ready("store of the cluster", h.Health.CheckMajority)
	if local != nil && restart.child == nil { // the host of an isolated kind leaves it to its parent
		p.Parts.Add("store verification", func(ctx context.Context) error { return verifyStore(ctx, local, p.Log) })
	}
	if isolated != nil {
		p.Ops.Ready("isolated kinds", isolated.ready)
		p.Ops.HandleJSON("GET /v1/isolated", func(*http.Request) (any, error) {
			return map[string]any{"kinds": isolated.states()}, nil
		})
	}
	accounts := admin.Serve(admin.Node{
		Cluster: cluster, Ops: p.Ops, Metrics: p.Metrics, Parts: &p.Parts, Host: isolated.admin(commands{m, restart, restart.losses}), Rooms: resolver,
		Members: m.Players, Data: m, Tables: h.Tables(),
		Access: rules, Pressure: monitor, Costs: m.Costs, Calls: h.Calls, Builds: p.Builds,
		Alerts: admin.Alerts{URLs: s.alerts, Transport: p.Transport(), Dir: s.cluster.HistoryDir},
		Check: func(l *health.Findings) {
			if l.LocalStore = local != nil; l.LocalStore {
				l.Wrong(health.StoreDamaged, local.Damage())
				l.Wrong(health.SyncFails, local.SyncFailure())
			}
			l.Wrong(health.RecordsUnreadable, seals.Problem())
			if restart.rehearser.Gate.Check() == nil {
				l.Wrong(health.KindsDown, isolated.ready())
			}
			if waiting := restart.losses.waiting(); len(waiting) > 0 {
				l.Found(health.StoreAwaitsRestore, strings.Join(waiting, "; "))
			}
			checkHealth(l, m, s.host.MaxRooms)
			s.store.inspection.check(l)
			restart.checkBuild(l)
			checkRoutes(l, h, s.failures)
			health.CheckBackups(l, s.backupStatus())
			l.RestoreArgs = s.backups.restoreArgs
		},
		Report: func(r *api.NodeReport) {
			r.RoomCount, r.Members = h.Rooms(), h.Load().Members
			r.Isolated = isolatedReports(isolated.states())
			r.Broken = brokenReports(h, cluster.ID.Name())
			r.Backups = s.backupStatus()
		},
		ReportRooms: m.Reports,
		Locate: func(ctx context.Context, room wire.RoomID) api.Whereabouts {
			w := m.Whereabouts(ctx, room)
			if at, ok := service.Entry(room); ok {
				w.Entry = &api.Location{Node: at.Node, Epoch: at.Epoch}
			}
			return w
		},
	})
	p.Ops.HandleJSON("GET /v1/rooms", func(*http.Request) (any, error) {
		return map[string]any{"rooms": m.List()}, nil
	})
	return accounts
}

func isolatedReports(states []isolate.State) (reports []api.IsolatedReport) {
	for _, s := range states {
		reports = append(reports, api.IsolatedReport{Kind: s.Kind, State: s.State, Node: s.Node, PID: s.PID,
			Memory: s.Memory, Deaths: s.Deaths, Last: s.Last})
	}
	return reports
}

func brokenReports(h *engine.Host, host string) (reports []api.BrokenReport) {
	for _, b := range h.Supervisor.BrokenRooms(api.MaxBrokenRooms) {
		reports = append(reports, api.BrokenReport{Room: string(b.Room), Host: host, Why: b.Why, Cause: b.Cause,
			Since: b.Since})
	}
	return reports
}
