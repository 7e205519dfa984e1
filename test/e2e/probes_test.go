//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/support/wait"
)

// The chart's startup probe asks /healthz, and must not restart a host that starts while its store hangs.
func TestHostThatAwaitsItsStoreLivesAndIsNotReady(t *testing.T) {
	t.Parallel()
	cl := startClusterOf(t, cluster.Config{Roomd: program(t, "test/programs/roomd"), Hosts: 1, Gateways: 1})
	ctx, host := wait.Context(t), cl.Hosts[0]
	host.Signal(syscall.SIGKILL)
	cl.Redis.Signal(syscall.SIGSTOP)
	if err := host.Start(); err != nil {
		t.Fatal(err)
	}
	if err := host.Await(ctx, func(ctx context.Context) error { return host.Admin(ctx, "/healthz", nil, new(any)) }); err != nil {
		t.Fatal(err)
	}
	if err := host.Admin(ctx, "/readyz", nil, new(any)); !strings.Contains(fmt.Sprint(err), "store") {
		t.Errorf("readiness: %v", err)
	}
	cl.Redis.Signal(syscall.SIGCONT)
	if err := host.Ready(ctx); err != nil {
		t.Error(err)
	}
}
