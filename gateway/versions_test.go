package gateway

import (
	"maps"
	"sync/atomic"
	"testing"

	"github.com/limpet-games/limpet/internal/base/clientversion"
	"github.com/limpet-games/limpet/wire"
)

func (n *node) helloWithVersion(version string) *player {
	p := n.dial()
	p.send(wire.Hello{Minor: wire.Minor, Instance: wire.Instance{1}, Agent: clientversion.Agent("test", version)})
	return p
}

func (p *player) nextUpdate(want string) {
	p.t.Helper()
	if f, err := wire.DecodeUpdate(p.next(wire.TypeUpdate)); err != nil || f.Current != want {
		p.t.Errorf("update %+v, %v; want %q", f, err, want)
	}
}

func TestClientsFollowTheVersionPolicy(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		var release atomic.Value
		release.Store(clientversion.Release{Current: "1.9"})
		n := start(t, func(c *Config) {
			c.Versions = func() clientversion.Policy {
				return clientversion.Policy{Release: release.Load().(clientversion.Release)}
			}
		})
		deploy := func(current, minimum string) {
			release.Store(clientversion.Release{Current: current, Minimum: minimum})
			n.sweepVersions()
		}
		released, old, fresh := n.connect(), n.helloWithVersion("1.9"), n.helloWithVersion("1.10")
		old.nextWelcome()
		fresh.nextWelcome()
		if got := n.ClientVersions(); !maps.Equal(got, map[string]int{"(none)": 1, "1.9": 1, "1.10": 1}) {
			t.Errorf("versions: %v", got)
		}

		deploy("1.10", "")
		old.nextUpdate("1.10")
		late := n.helloWithVersion("1.9")
		late.nextWelcome()
		late.nextUpdate("1.10")
		deploy("1.9", "")
		old.nextUpdate("")
		released.nothingMore()

		deploy("1.10", "1.10")
		for _, p := range []*player{released, old, n.helloWithVersion("1.9"), n.helloWithVersion("")} {
			p.nextError(wire.CloseOutdated)
			p.closedWith(wire.CloseOutdated)
		}
		fresh.nothingMore()
	})
}
