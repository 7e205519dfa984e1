package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/health"
	"github.com/limpet-games/limpet/internal/ops/query"
	"github.com/limpet-games/limpet/test/support/leaktest"
	"github.com/limpet-games/limpet/test/support/localnet"
	"github.com/limpet-games/limpet/test/support/memstore"
	"github.com/limpet-games/limpet/wire"
)

func TestMain(m *testing.M) { leaktest.Main(m) }

// node is a process of a cluster, in this one. Its test must run in a bubble.
type node struct {
	*daemon.Cluster
	server *server
	host   *fakeHost // nil on gateways
	ops    string
	stop   func()
}

func startNode(t *testing.T, name string, role directory.Role, key string, join ...string) *node {
	t.Helper()
	return startNodeWith(t, name, role, key, func(n Node) { Serve(n) }, join...)
}

func startNodeWith(t *testing.T, name string, role directory.Role, key string, serve func(Node), join ...string) *node {
	t.Helper()
	machine, ln := localnet.NewMachine(t), localnet.Listen(t)
	localnet.RouteHTTP(t)
	flags := daemon.ClusterFlags{Name: name, Cluster: "test", KeyFile: key, Gossip: machine.AnyPort(), Join: join}
	c, err := daemon.OpenCluster(flags, daemon.Self{Role: role, Kinds: []string{"chat"}, Ops: ln.Addr().String(), Log: zerolog.Nop(), Network: machine})
	if err != nil {
		t.Fatal(err)
	}
	ops, err := opshttp.New(opshttp.Flags{Addr: "127.0.0.1:0"}, zerolog.Nop(), daemon.NewRegistry("testd"))
	if err != nil {
		t.Fatal(err)
	}
	n := &node{Cluster: c, ops: ln.Addr().String()}
	var parts daemon.Parts
	process := Node{Cluster: c, Ops: ops, Parts: &parts, Metrics: metric.NewRegistry(), Rooms: &fakeFinder{c: c}}
	process.Report = func(r *api.NodeReport) { r.TokensUntil = c.Keys.TokensUntil(time.Hour) }
	if role == directory.RoleHost {
		ops.Warn("clock", func() error { return errors.New("an hour behind") })
		n.host = &fakeHost{name: name}
		process.Host, process.Data, process.Tables = n.host, noUserRooms{host: n.host}, memstore.New()
		process.Check = func(l *health.Findings) { l.Found(health.StoreFull, "redis is out of memory") }
		process.Report = func(r *api.NodeReport) { r.RoomCount, r.Members = 1, 2 }
		process.ReportRooms = func(int) ([]api.RoomReport, int) {
			return []api.RoomReport{{Room: "chat/" + name, Host: name, Epoch: 7, Members: 2}}, 0
		}
	}
	apart := process
	apart.Metrics = metric.NewRegistry()
	n.server = newServer(apart)
	serve(process)
	parts.Add("operations", func(ctx context.Context) error { return ops.Run(ctx, ln) })
	c.Open()
	c.AddTo(&parts)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- parts.Run(ctx) }()
	n.stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(n.stop)
	<-c.Members.Ready()
	return n
}

// request asks a node as a program does, and returns the status and the answer.
func (n *node) request(t *testing.T, method, path, body string) (int, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, "http://"+n.ops+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(answer)
}

func (n *node) get(t *testing.T, path string) (int, string) {
	t.Helper()
	return n.request(t, http.MethodGet, path, "")
}

// fakeHost notes its orders. It has rooms as queries tell: N of them if it is called NAME-N.
type fakeHost struct {
	api.Host // nil: orders that no test gives
	name     string

	mu     sync.Mutex
	orders []string // guarded by mu
}

func (h *fakeHost) note(order, room string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.orders = append(h.orders, order+" "+room)
}

// noted returns the orders since the last call.
func (h *fakeHost) noted() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	orders := h.orders
	h.orders = nil
	return orders
}

func (h *fakeHost) Query(ctx context.Context, q *query.Query) (*query.Partial, error) {
	if strings.HasPrefix(h.name, "stuck") {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	var n int
	_, _ = fmt.Sscanf(h.name[strings.LastIndex(h.name, "-")+1:], "%d", &n)
	p := q.NewPartial()
	for i := range n {
		p.Add(&query.Room{Room: fmt.Sprintf("chat/%s.%d", h.name, i), Kind: "chat", Host: h.name, Members: i})
	}
	return p, nil
}

func (h *fakeHost) Expel(context.Context, map[string]string) ([]wire.RoomID, error) { return nil, nil }

func (h *fakeHost) DrainStatus(context.Context) (api.DrainStatus, error) {
	return api.DrainStatus{Host: h.name, State: api.DrainNone}, nil
}

func (h *fakeHost) CloseWithoutCopy(_ context.Context, o api.RoomOrder) error {
	h.note("close", o.Room)
	return nil
}

func (h *fakeHost) CloseStoredWithoutCopy(_ context.Context, o api.RoomOrder) error {
	h.note("close_stored", o.Room)
	if o.Room != "chat/broken" {
		return wire.Refuse(wire.CodeNoRoom, "the store has no such room")
	}
	return nil
}

func (h *fakeHost) SetAside(_ context.Context, o api.RoomOrder) (api.Aside, error) {
	h.note("set_aside", o.Room)
	return api.Aside{Room: o.Room, As: o.Room + "~aside-1"}, nil
}

func (h *fakeHost) PutBack(_ context.Context, o api.RoomOrder) (api.Aside, error) {
	h.note("put_back", o.Room)
	return api.Aside{Room: "chat/broken", As: o.Room}, nil
}

func (h *fakeHost) Forget(_ context.Context, o api.RoomOrder) (bool, error) {
	h.note("forget", o.Room)
	return o.Room == "chat/fleeting", nil
}

func tokenFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// noUserRooms is the data of a game in which users have no rooms.
type noUserRooms struct {
	api.Data
	host *fakeHost
}

func (d noUserRooms) Close(ctx context.Context, o api.RoomOrder) (api.RoomOrder, error) {
	return o, d.host.CloseWithoutCopy(ctx, o)
}

func (d noUserRooms) CloseStored(ctx context.Context, o api.RoomOrder) (api.RoomOrder, error) {
	return o, d.host.CloseStoredWithoutCopy(ctx, o)
}

func (noUserRooms) Archived(context.Context, api.RoomName) (api.Returning, error) {
	return api.Returning{}, nil
}

func (noUserRooms) UserRooms(context.Context, api.UserOrder) ([]api.UserRoom, error) { return nil, nil }

func (noUserRooms) DeleteCopies(context.Context, api.DeleteCopiesOrder) error { return nil }

func (noUserRooms) Profiles(context.Context, api.ProfilesOrder) (api.ProfilesPage, error) {
	return api.ProfilesPage{}, nil
}
