package directory

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/internal/cluster/link"
	"github.com/limpet-games/limpet/wire"
)

// A host of 0.10.0 would pass a player's settings to the code that trusts the backend's.
func TestOlderHostsGetNoSettingsFromPlayers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, 1)
		current := c.hosts()[0]
		c.before = func(n *testNode) {
			n.mesh = link.New(link.Config{Self: string(n.Self()), Cluster: t.Name(), Dial: n.proc.Dial})
			for _, call := range []uint8{callLocate, callLocateMade, callActivate, callMake} {
				n.mesh.OnCall(call, func(context.Context, *link.Link, []byte) ([]byte, error) {
					t.Errorf("the older host has received call %#x", call)
					return nil, wire.Refuse(wire.CodeRefused, "")
				})
			}
		}
		c.start("older", RoleHost, "chat")
		c.agree()
		for i := range 20 {
			made := &Made{Settings: []byte("{}"), Creator: Creator{Member: 1}}
			at := c.resolve(c.gateways()[0], Request{Room: wire.Room("chat", fmt.Sprint(i)), Mode: wire.ModeJoinOrCreate, Make: made})
			if at.Node != current.Self() {
				t.Errorf("%s is on %s", at.Room, at.Node)
			}
		}
	})
}
