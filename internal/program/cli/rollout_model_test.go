package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/callstats"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/judge"
	"github.com/limpet-games/limpet/internal/ops/turn"
	"github.com/limpet-games/limpet/test/support/localnet"
)

// second is what happens in one second of a host.
type second struct {
	panics, lost int64
	crash        bool
	counts       []callstats.Count
}

// modelNode is a node of a modelCluster.
type modelNode struct {
	name, build, installed string
	rooms                  int
	kind                   string // or else reef
	fullest                int
	refused                bool // its installed build does not start
	down                   bool
	broken                 []api.BrokenReport
	platform               string
	released               bool // it has 0.14.0 while it runs build v1 or g1
	claim                  turn.Slot

	boot, restarts int
	began          time.Time
	vitals         api.Vitals
	failures       api.Failures
	change         *api.BuildChange
	changed        time.Time
}

// modelCluster serves the part of the admin API that rollouts use, for nodes whose figures follow a function.
type modelCluster struct {
	t   *testing.T
	url string
	// behave describes a second of a node, at an age of its program.
	behave     func(n *modelNode, age time.Duration, s *second)
	problems   []api.Problem
	diagnose   func(*modelNode) []api.Problem
	plan       api.RestartState // what else the plan of an undo says
	gone       []string         // the kinds that only build v1 serves
	rejections []api.Rejection  // of every plan
	players    int
	loads      int64 // rooms that do not load after an undo
	unseen     int   // the requests for a gateway's state that fail, as at a host that has just restarted

	mu         sync.Mutex
	nodes      []*modelNode
	rebalanced bool
}

// newModelCluster returns three hosts with six rooms each, and a gateway. They have run build v1 for an hour.
func newModelCluster(t *testing.T) *modelCluster {
	c := &modelCluster{t: t, players: 180, behave: func(*modelNode, time.Duration, *second) {}}
	for _, name := range []string{"host-1", "host-2", "host-3", "gateway-1"} {
		c.nodes = append(c.nodes, &modelNode{name: name, build: "v1", installed: "v1", rooms: 6, began: time.Now().Add(-time.Hour)})
	}
	c.nodes[3].build, c.nodes[3].installed = "g1", "g1"
	server := localnet.NewServer(t, c)
	t.Cleanup(server.Close)
	c.url = server.URL
	return c
}

func (c *modelCluster) install(hosts, gateways string) {
	for _, n := range c.nodes {
		if n.installed = hosts; n.isGateway() {
			n.installed = gateways
		}
	}
}

// rollout runs the command, and checks its status, its output and the builds that the nodes run afterwards.
func (c *modelCluster) rollout(args string, status int, builds string, says ...string) (took time.Duration) {
	c.t.Helper()
	began := time.Now()
	got, out, errOut := say(append([]string{"rollout", "--ops", c.url}, strings.Fields(args)...)...)
	c.mu.Lock()
	defer c.mu.Unlock()
	var runs []string
	for _, n := range c.nodes {
		runs = append(runs, n.build)
	}
	missing := slices.DeleteFunc(says, func(s string) bool { return strings.Contains(out+errOut, s) })
	if got != status || strings.Join(runs, " ") != builds || len(missing) > 0 {
		c.t.Errorf("rollout %s: status %d, builds %v, want %d, %s and %q:\n%s%s", args, got, runs, status, builds, missing, out, errOut)
	}
	return time.Since(began)
}

func (n *modelNode) isGateway() bool { return strings.HasPrefix(n.name, "gateway") }

// isOld reports whether the node knows neither claims nor contents.
func (n *modelNode) isOld() bool { return n.released && strings.HasSuffix(n.build, "1") }

// describe returns the name and the contents of a build, which is written as NAME or NAME@SOURCES.
func (n *modelNode) describe(build string) (name string, c version.Contents) {
	if name, _, _ = strings.Cut(build, "@"); n.isOld() {
		return name, c
	}
	return name, version.Contents{Platform: cmp.Or(n.platform, "linux/amd64"), File: build + n.platform, Sources: build}
}

func (n *modelNode) start() {
	n.claim = turn.Slot{}
	n.began, n.vitals, n.failures, n.broken = time.Now(), api.Vitals{}, api.Failures{}, nil
}

// advance brings a node's figures up to date.
func (c *modelCluster) advance(n *modelNode) {
	v := &n.vitals
	v.Kinds = []api.KindVitals{{Kind: cmp.Or(n.kind, "reef"), Rooms: n.rooms, Members: 10 * n.rooms}}
	for ; v.Seconds+1 <= time.Since(n.began).Seconds(); v.Seconds++ {
		var s second
		c.behave(n, time.Duration(v.Seconds)*time.Second, &s)
		if s.crash {
			n.boot++
			n.start()
			return
		}
		n.failures.Panics += s.panics
		n.failures.Lost += s.lost
		if s.counts != nil {
			v.Counts = judge.NewTable(s.counts, v.Counts).Sorted()
		}
	}
}

func (c *modelCluster) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var response any
	switch r.URL.Path {
	case "/v1/cluster":
		response = c.overview()
	case "/v1/health":
		h := api.Health{Summary: "All is well", Problems: c.problems}
		for _, n := range c.nodes {
			if c.diagnose != nil {
				h.Problems = append(h.Problems, c.diagnose(n)...)
			}
		}
		response = h
	case "/v1/rollout":
		var q api.RolloutClaim
		if err := json.NewDecoder(r.Body).Decode(&q); err != nil {
			c.t.Error(err)
		}
		if c.nodes[0].isOld() { // which is the one that is asked
			http.NotFound(w, r)
			return
		}
		response = turn.Place(q, func(q api.RolloutClaim) (claims []api.RolloutClaim) {
			for _, n := range c.nodes {
				if !n.down && !n.isOld() {
					claims = append(claims, n.claim.Offer(q))
				}
			}
			return claims
		})
	case "/v1/rebalance":
		c.rebalanced, response = true, api.BalanceAnswer{}
	case "/v1/verdict":
		var q api.VerdictRequest
		if err := json.NewDecoder(r.Body).Decode(&q); err != nil {
			c.t.Error(err)
		}
		if n := c.node(q.Host); q.Passed {
			n.change.OnTrial = false
		} else if n.build != n.installed {
			n.refused = true
		}
		response = struct{}{}
	case "/v1/restart":
		q := api.RestartRequest{Host: r.FormValue("host")}
		if r.Method == http.MethodPost {
			if err := json.NewDecoder(r.Body).Decode(&q); err != nil {
				c.t.Error(err)
			}
		}
		n := c.node(q.Host)
		if n.isGateway() && r.Method == http.MethodGet && c.unseen > 0 {
			c.unseen--
			http.Error(w, "no such node", http.StatusBadRequest)
			return
		}
		if err := n.claim.Admit(q.Rollout); err != nil && r.Method == http.MethodPost {
			w.WriteHeader(http.StatusConflict)
			response = map[string]string{"error": err.Error()}
			break
		}
		response = c.restart(n, q.RestartOrder, r.Method == http.MethodPost)
	}
	if err := json.NewEncoder(w).Encode(response); err != nil {
		c.t.Error(err)
	}
}

func (c *modelCluster) node(name string) *modelNode {
	return c.nodes[slices.IndexFunc(c.nodes, func(n *modelNode) bool { return n.name == name })]
}

func (c *modelCluster) overview() (all api.Overview) {
	for _, n := range c.nodes {
		if n.build == "v1" && n.change != nil {
			c.advance(n)
		}
		r := api.NodeReport{Name: n.name, Role: "host", Build: n.build, RoomCount: n.rooms - len(n.broken), Broken: n.broken,
			UpMS: time.Since(n.began).Milliseconds(), Costs: []api.KindCost{{Kind: cmp.Or(n.kind, "reef"), Fullest: n.fullest}}}
		r.Build, r.Contents = n.describe(n.build)
		r.Rollout = n.claim.Claim()
		switch {
		case n.down:
			all.Missing = append(all.Missing, api.Missing{Node: n.name + "#0"})
		case n.isGateway():
			r.Role, r.Connections = "gateway", c.players
			all.Gateways = append(all.Gateways, r)
		default:
			all.Hosts = append(all.Hosts, r)
		}
	}
	return all
}

func (c *modelCluster) restart(n *modelNode, q api.RestartOrder, post bool) (s api.RestartState) {
	c.advance(n)
	next := n.installed
	if q.Undo {
		s, next = c.plan, n.change.From
	}
	s.Node, s.State, s.Failures = fmt.Sprint(n.name, "#", n.boot), "serving", n.failures
	s.Build, _ = n.describe(n.build)
	s.Last, s.Players = &api.Adoption{Restarts: n.restarts}, nil
	if n.isGateway() {
		s.Last, s.Players = nil, &api.PlayersPassed{Restarts: n.restarts}
	} else {
		s.Vitals = new(n.vitals)
	}
	if s.Change = n.change; n.change != nil {
		n.change.AgoMS = time.Since(n.changed).Milliseconds()
	}
	if post {
		s.Next, s.Rejections = new(api.Description), c.rejections
		s.Next.Build, s.Next.Contents = n.describe(next)
		s.Rebuilt = s.Next.Build == s.Build && next != n.build
		s.RolledBack = n.change != nil && n.change.Undone && n.change.To == n.installed
	}
	if post && n.build == "v1" && !n.isGateway() {
		s.Gone = c.gone
	}
	if !post || q.DryRun {
		return s
	}
	if s.Gone != nil && !q.Force {
		c.t.Errorf("%s would refuse to drop kinds", n.name)
	}
	n.start()
	switch {
	case q.Undo:
		n.change.Undone, n.change.OnTrial, n.failures.Loads = true, false, c.loads
	case next == n.build:
	case q.KeepOlder:
		n.change, n.changed = &api.BuildChange{From: n.change.From, To: next, Rollout: q.Rollout, OnTrial: q.Trial}, time.Now()
	default:
		n.change, n.changed = &api.BuildChange{From: n.build, To: next, Rollout: q.Rollout, OnTrial: q.Trial}, time.Now()
	}
	n.build, n.restarts, n.refused = next, n.restarts+1, q.Undo
	return s
}
