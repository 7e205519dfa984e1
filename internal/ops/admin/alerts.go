package admin

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/alert"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/dispatch"
	"github.com/limpet-games/limpet/internal/ops/health"
	"github.com/limpet-games/limpet/wire"
)

// Alerts configures how a node reports to the outside. Its zero value reports nothing.
type Alerts struct {
	URLs      alert.Flags
	Transport http.RoundTripper
	Dir       string         // keeps what has been reported; optional
	Public    *http.ServeMux // gets the status URL; nil on hosts
}

// TestAlert sends a test message and a heartbeat, from the node that sends the real ones.
var TestAlert = toNode(opshttp.RoleDrain, "POST /v1/test-alert", nodeTestAlert, (*server).findSender)

var errNoAlerts = wire.Refuse(wire.CodeBadRequest, "no node has a URL to test: start the server with --alert-url or --heartbeat-url")

var nodeTestAlert = nodeCall("test_alert", func(s *server, ctx context.Context, _ none) (t alert.TestResult, err error) {
	if s.alerts == nil {
		return t, errNoAlerts
	}
	t = s.alerts.Test(ctx)
	t.Node = s.Cluster.ID.Name()
	return t, nil
})

var nodeAlerts = readCall("alerts", func(s *server, _ context.Context, other alert.State) (alert.State, error) {
	if s.alerts == nil {
		return alert.State{}, nil
	}
	return s.alerts.Exchange(other), nil
})

func (s *server) exchangeAlerts(ctx context.Context, own alert.State) []dispatch.Result[api.Relayed[alert.State]] {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	return dispatch.All(ctx, s.nodes(), func(n *directory.Node) (api.Relayed[alert.State], error) {
		if n.ID == s.Cluster.ID { // an agent must not take itself for a rival
			return nodeAlerts.at(ctx, s, n, alert.State{})
		}
		return nodeAlerts.at(ctx, s, n, own)
	})
}

// findSender returns the sender or, while there is none, a node that could become it.
func (s *server) findSender(ctx context.Context, _ Nothing) (found *directory.Node, _ none, _ error) {
	for _, r := range s.exchangeAlerts(ctx, alert.State{}) {
		switch {
		case r.Err != nil:
		case r.Value.V.Sending():
			return r.Node, nil, nil
		case r.Value.V.Group != "":
			found = cmp.Or(found, r.Node)
		}
	}
	if found == nil {
		return nil, nil, errNoAlerts
	}
	return found, nil, nil
}

// broadcastAlerts ignores the nodes that do not respond: the verdict reports them.
func (s *server) broadcastAlerts(ctx context.Context, own alert.State) (others []alert.State) {
	for _, r := range s.exchangeAlerts(ctx, own) {
		if r.Err == nil && r.Node.ID != s.Cluster.ID {
			others = append(others, r.Value.V)
		}
	}
	return others
}

// playable reports whether a player who arrives now can play.
func (s *server) playable(ctx context.Context) bool {
	if s.Access.Closed("") != nil { // for the maintenance of all kinds
		return false
	}
	verdict := s.health(ctx)
	return health.Playable(&verdict)
}

func (s *server) serveAlerts() {
	if s.Alerts.Public != nil {
		s.Alerts.Public.Handle("GET /limpet/status", alert.Status(s.playable))
	}
	c := s.Cluster
	cfg := alert.Config{
		URLs: s.Alerts.URLs, Node: string(c.ID), Title: cmp.Or(s.Ops.Title(), c.Label), Transport: s.Alerts.Transport,
		Log: c.Log, Metrics: s.Metrics, Clock: c.Mesh.Clock().At, Verdict: s.health, Broadcast: s.broadcastAlerts,
	}
	if s.Alerts.Dir != "" {
		cfg.File = filepath.Join(s.Alerts.Dir, url.QueryEscape(c.ID.Name())+".alerts")
	}
	if dir := os.Getenv(flags.ServeDataVariable); dir != "" {
		cfg.Withheld = withheldBy(datadir.Dir(dir))
	}
	agent := alert.New(cfg) // in any case, so that every node has its metric
	if !s.Alerts.URLs.IsSet() {
		return
	}
	s.alerts = agent
	var earlier alert.State
	c.Keep("record of alerts", &earlier, func() any { return s.alerts.State() })
	s.alerts.Restore(earlier)
	s.Parts.Add("alerts", s.alerts.Run) // it stops first, and so does not report this node's shutdown
}

// withheldBy asks serve what this server leaves to another. While serve does not respond, its last response holds.
func withheldBy(dir datadir.Dir) func() (alerts, heartbeat bool) {
	var last api.RemoteBackups
	return func() (alerts, heartbeat bool) {
		var b api.Backups
		if err := dir.Ask(datadir.BackupsRequest, 2*time.Second, &b); err == nil && b.Remote != nil {
			last = *b.Remote
		}
		return last.NoAlerts, last.NoHeartbeat
	}
}
