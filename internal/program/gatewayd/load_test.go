package gatewayd

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/directory"
)

func gatewayNode(name string, connections, most uint32) *directory.Node {
	return &directory.Node{ID: directory.NodeID(name), Role: directory.RoleGateway,
		Load: directory.Load{Connections: connections, MaxConnections: most}}
}

func TestExcess(t *testing.T) {
	full, drains, host := gatewayNode("full", 1, 100), gatewayNode("drains", 1, 100), gatewayNode("host", 1, 100)
	full.Load.Full, drains.Draining, host.Role = true, true, directory.RoleHost
	for _, c := range []struct {
		what        string
		connections uint32
		others      []*directory.Node
		want        int
	}{
		{"alone", 1000, nil, 0},
		{"beside one that has none", 1000, []*directory.Node{gatewayNode("b", 0, 1000)}, 500},
		{"a little more", 1000, []*directory.Node{gatewayNode("b", 700, 1000)}, 0},
		{"few", 12, []*directory.Node{gatewayNode("b", 0, 1000)}, 0},
		{"a smaller one", 900, []*directory.Node{gatewayNode("b", 300, 333)}, 0},
		{"others that take none", 1000, []*directory.Node{full, drains, host}, 0},
		{"one of an earlier release", 1000, []*directory.Node{gatewayNode("old", 0, 0)}, 0},
		{"less than others", 100, []*directory.Node{gatewayNode("b", 900, 1000)}, 0},
	} {
		if got := excess("a", append(c.others, gatewayNode("a", c.connections, 1000))); got != c.want {
			t.Errorf("%s: %d too many, want %d", c.what, got, c.want)
		}
	}
}

// An excess has to last, and to last longer each time that players come back.
func TestShedderWaits(t *testing.T) {
	s := shedder{after: time.Minute}
	now := time.Unix(0, 0)
	until := func(connections int) time.Duration {
		began := now
		for s.due(now, connections, 100) == 0 {
			if now = now.Add(time.Second); now.Sub(began) > 24*time.Hour {
				t.Fatal("never")
			}
		}
		s.begin(now.Add(10*time.Second), connections, 100)
		return now.Sub(began)
	}
	for i, c := range []struct {
		connections int
		want        time.Duration
	}{
		{1000, time.Minute}, {1000, 2*time.Minute + 10*time.Second}, {990, 4*time.Minute + 10*time.Second},
		{900, time.Minute + 10*time.Second},
	} {
		if got := until(c.connections); got != c.want {
			t.Errorf("round %d: after %s, want %s", i, got, c.want)
		}
	}
	if s.due(now.Add(time.Hour), 800, 0); !s.since.IsZero() || s.due(now.Add(2*time.Hour), 800, 100) != 0 {
		t.Error("an excess that had ended counts on")
	}
	if off := (shedder{}); off.due(now, 1000, 1000) != 0 {
		t.Error("sheds although it is off")
	}
}
