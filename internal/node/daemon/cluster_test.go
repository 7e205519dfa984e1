package daemon

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/test/support/localnet"
)

// node is a process of a cluster, in this one.
type node struct {
	*Cluster
}

func startNode(t *testing.T, name string, role directory.Role, key string, join ...string) *node {
	t.Helper()
	machine := localnet.NewMachine(t)
	settings := ClusterFlags{Name: name, Cluster: "test", KeyFile: key, Gossip: machine.AnyPort(), Join: join}
	c, err := OpenCluster(settings, Self{Role: role, Kinds: []string{"chat"}, Log: zerolog.Nop(), Network: machine})
	if err != nil {
		t.Fatal(err)
	}
	var parts Parts
	c.Open()
	c.AddTo(&parts)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- parts.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	<-c.Members.Ready()
	return &node{c}
}

func TestOtherKeysStayOutside(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		one := startNode(t, "host-1", directory.RoleHost, keyFile(t, "the cluster's secret"))
		other := startNode(t, "host-2", directory.RoleHost, keyFile(t, "some other secret"), one.Members.Addr())
		if _, err := other.Mesh.Link(t.Context(), string(one.ID), one.Addr); err == nil {
			t.Error("a link is made without the key")
		}
		if n := len(one.Members.View().Nodes); n != 1 {
			t.Errorf("%d nodes in the view", n)
		}
	})
}
