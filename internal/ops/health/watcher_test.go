package health

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// fakeCluster implements Members and Clock.
type fakeCluster struct {
	view   atomic.Pointer[directory.View]
	offset time.Duration
}

func (c *fakeCluster) View() *directory.View    { return c.view.Load() }
func (c *fakeCluster) Lost() []directory.Lost   { return nil }
func (c *fakeCluster) Died() []directory.Lost   { return nil }
func (c *fakeCluster) At(t time.Time) time.Time { return t.Round(0).Add(c.offset) }
func (c *fakeCluster) Wrong() error             { return nil }

var gatewayNode = &directory.Node{ID: directory.MakeNodeID("gateway-1", 1), Role: directory.RoleGateway}

// watchGateway runs the Watcher of a gateway that is alone in its cluster. It must be called in a bubble.
func watchGateway(t *testing.T, c *fakeCluster, check func(*Findings)) *Watcher {
	c.view.Store(&directory.View{Nodes: []*directory.Node{gatewayNode}})
	w := NewWatcher(Config{
		Self: gatewayNode.ID, Role: gatewayNode.Role, Members: c, Clock: c, Metrics: metric.NewRegistry(), Check: check,
		NotReady: func() map[string]string { return nil }, Known: func() []api.Problem { return nil },
	})
	go func() {
		if err := w.Run(t.Context()); err != nil {
			t.Error(err)
		}
	}()
	synctest.Wait()
	return w
}

func TestMetricTellsWhatTheClusterLacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := new(fakeCluster)
		noHost := watchGateway(t, c, nil).gauge.WithLabelValues(NoHost.Code, string(api.Critical))
		if got := testutil.ToFloat64(noHost); got != 1 {
			t.Errorf("no_host is %v without a host", got)
		}
		host := &directory.Node{ID: directory.MakeNodeID("host-1", 1), Role: directory.RoleHost}
		c.view.Store(&directory.View{Nodes: []*directory.Node{gatewayNode, host}, Hosts: []*directory.Node{host}})
		time.Sleep(checkInterval)
		synctest.Wait()
		if got := testutil.ToFloat64(noHost); got != 0 {
			t.Errorf("no_host is %v with a host", got)
		}
	})
}

func TestProblemsBeginByTheClustersClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		want := time.Now().Add(time.Hour)
		w := watchGateway(t, &fakeCluster{offset: time.Hour}, func(l *Findings) { l.Found(KeysMissing, "") })
		time.Sleep(3 * checkInterval)
		if got := w.Latest(); got.Status != KeysMissing.Status || len(got.Problems) != 1 || !got.Problems[0].Since.Equal(want) {
			t.Errorf("got %+v, want one problem since %v", got, want)
		}
	})
}

// While a room recovers, its skipped ticks outlast its cost, which looks like a busy host.
func TestShortLagHasItsLeadingCause(t *testing.T) {
	var w Watcher
	now := time.Now()
	for _, causes := range [][2]*Condition{{CodeSlow, HostBusy}, {HostBusy, StateLarge}} {
		reported := 0
		for i := range lagLasts + 2*lingerChecks {
			var found []api.Problem
			if i < lagLasts {
				found = []api.Problem{causes[i/(lagLasts-3)].On("host-1", ""), RoomsLate.On("host-1", "")}
			}
			now = now.Add(checkInterval)
			if got := w.lasting(found, now); len(got) > 0 {
				if reported++; len(got) != 2 || got[0].Code != causes[0].Code || !got[0].Since.Equal(got[1].Since) {
					t.Fatalf("check %d: got %+v, want %s and the lag", i, got, causes[0].Code)
				}
			}
		}
		if reported != 1+lingerChecks {
			t.Errorf("reported in %d checks, want %d", reported, 1+lingerChecks)
		}
	}
}

func TestAdviceFitsTheStore(t *testing.T) {
	for _, c := range []*Condition{StoreFull, StoreSilent} {
		for _, local := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				w := watchGateway(t, new(fakeCluster), func(l *Findings) {
					l.LocalStore = local
					l.Found(c, "")
				})
				found := w.Latest().Problems
				if len(found) != 1 || found[0].Do == "" || strings.Contains(found[0].Do, "Redis") == local {
					t.Errorf("%s, with a local store: %v: problems %+v", c.Code, local, found)
				}
			})
		}
	}
}
