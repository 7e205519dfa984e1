package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/ops/query"
	"github.com/limpet-games/limpet/test/support/wait"
)

var update = flag.Bool("update", false, "rewrite testdata/requests.golden")

// releasedHost answers operators' orders as hosts of earlier releases do, with all
// fields set, and a field more that a later release may add.
type releasedHost struct {
	answers map[string]json.RawMessage

	mu    sync.Mutex
	asked []string // guarded by mu
}

func newReleasedHost(t *testing.T) *releasedHost {
	t.Helper()
	raw, err := os.ReadFile("../api/testdata/shapes.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	shapes := map[string]json.RawMessage{}
	for line := range bytes.Lines(raw) {
		var s struct {
			What   string
			Filled json.RawMessage
		}
		if err := json.Unmarshal(line, &s); err != nil {
			t.Fatal(err)
		}
		shapes[s.What] = s.Filled
	}
	h := &releasedHost{answers: map[string]json.RawMessage{}}
	for op, what := range map[string]string{
		"move": "POST /v1/move answer", "drain": "POST /v1/drain answer", "drain_cancel": "GET /v1/drain answer",
		"drain_state": "GET /v1/drain answer", "room": "host room answer", "close_recorded": "POST /v1/close request",
		"kick": "POST /v1/close request", "history": "host history answer", "rebalance": "host rebalance answer",
		"restart": "GET /v1/restart answer", "restart_state": "GET /v1/restart answer", "confirm": "POST /v1/confirm answer",
		"close_stored_recorded": "POST /v1/close request", "set_aside": "POST /v1/set-aside answer", "put_back": "POST /v1/set-aside answer",
		"asides": "host asides answer", "forget": "host forget answer",
	} {
		if h.answers[op] = shapes[what]; h.answers[op] == nil {
			t.Fatalf("no shape of %s", what)
		}
		if rest, is := bytes.CutPrefix(h.answers[op], []byte("{")); is {
			h.answers[op] = append([]byte(`{"later":true,`), rest...)
		}
	}
	return h
}

func (h *releasedHost) serve(_ context.Context, _ *link.Link, body []byte) ([]byte, error) {
	var call struct{ Op string }
	if err := json.Unmarshal(body, &call); err != nil {
		return nil, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.asked = append(h.asked, string(body))
	if h.answers[call.Op] == nil {
		return nil, reason.RefuseFor(reason.NoSuchCommand, call.Op)
	}
	return h.answers[call.Op], nil
}

// query has the host run one room.
func (h *releasedHost) query(_ context.Context, _ *link.Link, body []byte) ([]byte, error) {
	q, err := query.Parse(string(body))
	if err != nil {
		return nil, err
	}
	p := q.NewPartial()
	p.Add(&query.Room{Room: "chat/host-1.0", Kind: "chat", Host: "host-1"})
	return p.Encode()
}

// told returns what the host was asked since the last call.
func (h *releasedHost) told() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	asked := h.asked
	h.asked = nil
	return asked
}

// TestRequestsReachReleasedHosts holds what a gateway sends to hosts of earlier
// releases for each request of operators, and what it makes of their answers.
func TestRequestsReachReleasedHosts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key := tokenFile(t, "the cluster's secret")
		released := newReleasedHost(t)
		one := startNodeWith(t, "host-1", directory.RoleHost, key, func(n Node) {
			n.Cluster.Mesh.OnCall(0x3e, released.serve)
			n.Cluster.Mesh.OnCall(0x3d, released.query)
		})
		gate := startNode(t, "gateway-1", directory.RoleGateway, key, one.Members.Addr())
		wait.For(t, "the gateway sees the host", func() error {
			if n := len(gate.Members.View().Hosts); n != 1 {
				return fmt.Errorf("%d hosts", n)
			}
			return nil
		})
		same := strings.NewReplacer(string(one.ID), "host-1#BOOT", one.Addr, "HOST:PORT")
		var got strings.Builder
		for _, r := range []string{
			`POST /v1/move {"room":"chat/host-1.0","to":"host-1"}`,
			`POST /v1/move {"room":"chat/host-1.0","to":"host-9"}`,
			`POST /v1/move {"room":"chat","to":"host-1"}`,
			`POST /v1/move {"room":"chat/host-1.0","to":"host-1","more":1}`,
			`POST /v1/drain {"host":"host-1"}`,
			`POST /v1/drain {"host":"host-1","dry_run":true,"deadline":1.5,"patience":0.001,"rate":200,"at_once":8,"pause":0.025}`,
			`POST /v1/drain {"host":"host-1","deadline":"soon"}`,
			`POST /v1/drain/cancel {"host":"host-1"}`,
			`GET /v1/drain?host=host-1`,
			`GET /v1/drain`,
			`GET /v1/room?room=chat/host-1.0`,
			`GET /v1/room?room=chat/none`,
			`GET /v1/room?room=chat`,
			`POST /v1/close {"room":"chat/host-1.0","reason":"tidied"}`,
			`POST /v1/close {"room":"chat/none"}`,
			`POST /v1/kick {"room":"chat/host-1.0","member":7,"reason":"tidied"}`,
			`POST /v1/kick {"room":"chat/none","member":7}`,
			`POST /v1/restart {"host":"host-1","dry_run":true,"force":true}`,
			`GET /v1/restart?host=host-1`,
			`POST /v1/confirm {"host":"host-1"}`,
			`POST /v1/rebalance {"rate":10}`,
			`POST /v1/rebalance {"dry_run":true,"stop":true}`,
			`GET /v1/rebalance`,
			`POST /v1/set-aside {"room":"chat/none","reason":"tidied"}`,
			`POST /v1/put-back {"room":"chat/none~aside-1"}`,
			`GET /v1/aside`,
			`POST /v1/query {"query":"count by what"}`,
			`POST /v1/secrets {"do":"add"}`,
		} {
			method, rest, _ := strings.Cut(r, " ")
			path, body, _ := strings.Cut(rest, " ")
			status, answer := gate.request(t, method, path, body)
			fmt.Fprintln(&got, r)
			for _, a := range released.told() {
				fmt.Fprintln(&got, "  host:", same.Replace(a))
			}
			fmt.Fprintf(&got, "  %d %s\n", status, same.Replace(answer))
		}
		const golden = "testdata/requests.golden"
		if *update {
			if err := os.WriteFile(golden, []byte(got.String()), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(golden)
		if err != nil {
			t.Fatal(err)
		}
		was, is := strings.Split(string(want), "\n"), strings.Split(got.String(), "\n")
		for i := range min(len(was), len(is)) {
			if was[i] != is[i] {
				t.Errorf("line %d:\n got %s\nwant %s", i+1, is[i], was[i])
			}
		}
		if len(was) != len(is) {
			t.Errorf("%d lines, want %d", len(is), len(was))
		}
	})
}
