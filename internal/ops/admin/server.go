package admin

import (
	"context"
	"iter"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/callstats"
	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/base/sys/pressure"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/node/undo"
	"github.com/limpet-games/limpet/internal/ops/access"
	"github.com/limpet-games/limpet/internal/ops/alert"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/backend"
	"github.com/limpet-games/limpet/internal/ops/deletion"
	"github.com/limpet-games/limpet/internal/ops/health"
	"github.com/limpet-games/limpet/internal/ops/signin"
	"github.com/limpet-games/limpet/internal/ops/trend"
	"github.com/limpet-games/limpet/internal/ops/turn"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Node describes the node that serves the API.
type Node struct {
	Cluster *daemon.Cluster
	Ops     *opshttp.Server
	Metrics *metric.Registry

	Parts  *daemon.Parts
	Alerts Alerts

	// Pressure measures the process. It may be nil.
	Pressure *pressure.Monitor
	// Costs yields the costs of a host's rooms. It is nil on gateways.
	Costs iter.Seq[*health.Room]
	// Calls counts the calls of the game's handlers. It is nil on gateways.
	Calls *callstats.Stats
	// Builds keeps the node's previous build. It may be nil.
	Builds *undo.Keeper

	// Check adds the health checks that are specific to the node's role. It is called every second and must not block.
	Check func(*health.Findings)
	// Report adds the role-specific fields to the node's report.
	Report func(*api.NodeReport)
	// ReportRooms describes a host's first rooms by name, and counts the others. It is nil for a gateway.
	ReportRooms func(most int) (_ []api.RoomReport, leftOff int)
	// Locate returns the role-specific fields of what the node knows of a room. It must return when ctx is done.
	Locate func(context.Context, wire.RoomID) api.Whereabouts
	// Rooms locates rooms for the backend API.
	Rooms backend.Finder
	// Access holds the bans and the maintenance state.
	Access *access.Keeper
	// InBackup returns a room's state in the newest backup of an age. It is nil except on the gateway of serve.
	InBackup func(room string, age time.Duration) (api.Exported, error)
	// AskServe sends an order to serve. It is nil except on the gateway of serve.
	AskServe func(api.ServerOrder) (api.ServerResponse, error)
	// Host executes commands on a room host. It is nil on gateways.
	Host api.Host
	// Data and Tables are those of a room host. They are nil on gateways.
	Data   api.Data
	Tables snapshot.Tables
	// Members returns up to most memberships, in this host's rooms, of the users that match accepts. It is nil on
	// gateways.
	Members func(match func(user string) bool, most int) []api.Place
	// Gateway executes commands on a gateway. It is nil on hosts.
	Gateway api.Gateway
}

// server handles HTTP requests from operators, and the calls that other nodes forward.
type server struct {
	Node
	queries *queries
	watcher *health.Watcher
	notices *noticeKeys
	parts   partedCalls
	rollout turn.Slot

	recorder  *trend.Recorder
	deletions *deletion.Queue // nil on gateways
	alerts    *alert.Agent    // nil without URLs
}

func newServer(n Node) *server {
	role := directory.RoleGateway
	if n.Host != nil {
		role = directory.RoleHost
	}
	s := &server{Node: n}
	var watcher *health.Watcher
	if n.Calls != nil {
		n.Cluster.Keep("habits", &n.Calls.Inherited, func() any { return watcher.Baseline() })
	}
	watcher = health.NewWatcher(health.Config{
		Self: n.Cluster.ID, Role: role, Members: n.Cluster.Members, Clock: n.Cluster.Mesh.Clock(), Metrics: n.Metrics,
		Releases: n.Cluster.Releases.Problem,
		Check:    s.check, NotReady: n.Ops.Reasons, Known: n.maintenanceProblems,
		Usage: n.Pressure.Usage, Rooms: n.Costs, NewBuild: n.newBuild, History: n.Cluster.History,
		Calls: n.Calls,
	})
	recorder := trend.New(role, n.Metrics, n.Cluster.Mesh.Clock().At)
	var samples trend.Kept
	n.Cluster.Keep("charts", &samples, func() any { return recorder.Keep() })
	recorder.Restore(samples)
	s.queries, s.watcher, s.notices, s.recorder = newQueries(n.Metrics), watcher, newNoticeKeys(), recorder
	return s
}

func (s *server) check(l *health.Findings) {
	if s.Check != nil {
		s.Check(l)
	}
	l.Wrong(health.DeletionOverdue, s.deletions.Overdue())
	if s.alerts != nil {
		l.Wrong(health.AlertsFail, s.alerts.Err())
	}
}

// Serve registers the admin API, the backend API and the console on a node, and starts its health checks with its
// parts. Call it before the parts run. It returns the node's way to players' accounts.
func Serve(n Node) signin.Cluster {
	s := newServer(n)
	n.Parts.AddFirst("health", s.watcher.Run)
	n.Parts.AddFirst("trends", s.recorder.Run)
	s.serveAlerts()
	s.serveAllMetrics()
	s.handleCommands()
	s.handleReports()
	s.handleSecrets()
	if n.Host != nil {
		s.handleQueries()
	}
	if s.Access != nil {
		s.Access.OnFound(s.expelFound)
	}
	s.serveConsole()
	s.serveBackends()
	s.serveDeletions()
	s.Ops.AllowModerators(moderatorRoutes...)
	for _, mount := range routes {
		mount(s)
	}
	return accounts{s}
}

// nodes returns all nodes in this node's view, and hosts returns the room hosts among them.
func (s *server) nodes() []*directory.Node { return s.Cluster.Members.View().Nodes }
func (s *server) hosts() []*directory.Node { return s.Cluster.Members.View().Hosts }
