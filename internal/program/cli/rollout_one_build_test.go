package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/dispatch"
	"github.com/limpet-games/limpet/internal/ops/health"
	"github.com/limpet-games/limpet/internal/ops/rollout"
	"github.com/limpet-games/limpet/internal/ops/turn"
)

// withInstalled runs a test on a cluster whose hosts have build v2 installed.
func withInstalled(t *testing.T, test func(*modelCluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := newModelCluster(t)
		c.install("v2", "g1")
		test(c)
	})
}

// wantProblem checks the problems that ps would show, each as "CODE: DETAIL".
func (c *modelCluster) wantProblem(want string) {
	c.t.Helper()
	c.mu.Lock()
	all := c.overview()
	c.mu.Unlock()
	var reports []dispatch.Result[api.NodeReport]
	for _, n := range slices.Concat(all.Hosts, all.Gateways) {
		node := &directory.Node{ID: directory.MakeNodeID(n.Name, 1), Role: directory.RoleHost}
		if n.Role == "gateway" {
			node.Role = directory.RoleGateway
		}
		reports = append(reports, dispatch.Result[api.NodeReport]{Node: node, Value: n})
	}
	got, verdict := "", health.Judge(reports, nil)
	for _, p := range verdict.Problems {
		got += p.Code + ": " + p.Detail
		if _, wakes := health.Wakes(&verdict, p); wakes {
			c.t.Errorf("%s wakes somebody", p.Code)
		}
	}
	if got != want {
		c.t.Errorf("the problems are %q, want %q", got, want)
	}
}

// driver is a rollout that runs beside the test.
type driver struct {
	interrupt context.CancelFunc
	cutOff    atomic.Bool // its requests fail, as if it had been killed
	thaw      chan struct{}
	frozen    atomic.Bool // its requests wait for thaw, as if it were suspended
	done      chan error
}

func (d *driver) RoundTrip(r *http.Request) (*http.Response, error) {
	if d.frozen.Load() {
		<-d.thaw
	}
	if d.cutOff.Load() {
		return nil, errors.New("no route")
	}
	return http.DefaultTransport.RoundTrip(r)
}

func (c *modelCluster) drive(fleet *rollout.Cluster) *driver {
	ctx, cancel := context.WithCancel(c.t.Context())
	d := &driver{interrupt: cancel, thaw: make(chan struct{}), done: make(chan error, 1)}
	fleet.Admin = &admin.Client{URLs: []string{c.url}, HTTP: &http.Client{Transport: d}}
	policy := rollout.Policy{Within: time.Minute, WatchFor: time.Second, Canary: time.Minute, By: "started on one"}
	go func() { d.done <- rollout.Run(ctx, fleet, policy, func(string) {}) }()
	return d
}

// inCanary returns a rollout that has given host-1 the new build.
func (c *modelCluster) inCanary() *driver {
	d := c.drive(new(rollout.Cluster))
	time.Sleep(10*time.Second + time.Millisecond)
	return d
}

const halfDone = "build v2 on host-1; build v1 on host-2, host-3"

func TestABuildThatSomeHostsLackIsRefusedAtOnce(t *testing.T) {
	withInstalled(t, func(c *modelCluster) {
		c.nodes[2].installed = "v1"
		for _, args := range []string{"", "--dry-run", "--force"} {
			c.rollout(args, 1, "v1 v1 v1 g1", "build v2 on host-1, host-2; build v1 on host-3", "install the build on every machine")
		}
		c.wantProblem("")
		c.nodes[2].installed = "v2"
		c.rollout("", 0, "v2 v2 v2 g1")
		c.wantProblem("")
	})
}

func TestRolloutWaitsUntilARestartedHostKnowsTheGateway(t *testing.T) {
	withInstalled(t, func(c *modelCluster) {
		c.install("v2", "g2")
		c.unseen = 3
		c.rollout("--canary 0", 0, "v2 v2 v2 g2")
	})
}

func TestBuildsAreComparedByTheirContents(t *testing.T) {
	for _, platform := range []string{"", "linux/arm64"} {
		withInstalled(t, func(c *modelCluster) {
			c.install("latest@a", "g1")
			c.nodes[2].installed, c.nodes[2].platform = "latest@b", platform
			c.rollout("", 1, "v1 v1 v1 g1", "build latest (file latest@a) on host-1, host-2; build latest (file latest@b) on host-3")
			c.nodes[2].installed = "latest@a"
			c.rollout("", 0, "latest@a latest@a latest@a g1")
			c.wantProblem("")
		})
	}
}

func TestABuildThatIsReplacedMidwayFailsTheRollout(t *testing.T) {
	withInstalled(t, func(c *modelCluster) {
		d := c.inCanary()
		c.mu.Lock()
		c.nodes[2].installed = "v3"
		c.mu.Unlock()
		const builds = "build v2 on host-1, host-2; build v3 on host-3"
		if err := <-d.done; !strings.Contains(fmt.Sprint(err), builds) {
			t.Errorf("the rollout has ended with: %v", err)
		}
		c.wantProblem("builds_differ: " + builds)
	})
}

func TestADeliberateCanaryIsShown(t *testing.T) {
	withInstalled(t, func(c *modelCluster) {
		c.rollout("host-1", 0, "v2 v1 v1 g1", halfDone)
		c.wantProblem("builds_differ: " + halfDone)
	})
}

func TestASecondRolloutIsRefused(t *testing.T) {
	withInstalled(t, func(c *modelCluster) {
		d := c.inCanary()
		c.wantProblem("")
		for _, args := range []string{"", "--undo", "--dry-run", "--confirm", "host-2"} {
			if took := c.rollout(args, 1, "v2 v1 v1 g1", "another rollout is running (started on one)"); took > 2*turn.RenewEvery {
				t.Errorf("the refusal took %s", took)
			}
		}
		if status, _, said := say("restart", "host-2", "--ops", c.url); status != 1 || !strings.Contains(said, "another rollout") {
			t.Errorf("restart: status %d: %s", status, said)
		}
		if err := <-d.done; err != nil {
			t.Error(err)
		}
		if took := c.rollout("--dry-run", 0, "v2 v2 v2 g1"); took > time.Second {
			t.Errorf("the next rollout has waited for %s", took)
		}
	})
}

func TestOneOfTwoRolloutsThatBeginAtOnceRuns(t *testing.T) {
	withInstalled(t, func(c *modelCluster) {
		a, b := c.drive(new(rollout.Cluster)), c.drive(new(rollout.Cluster))
		if errA, errB := <-a.done, <-b.done; (errA == nil) == (errB == nil) || !strings.Contains(fmt.Sprint(errA, errB), "another rollout") {
			t.Errorf("they have ended with %v and %v", errA, errB)
		}
		c.rollout("--dry-run", 0, "v2 v2 v2 g1")
	})
}

func TestAnInterruptedRolloutIsShownAndBlocksNothing(t *testing.T) {
	for _, killed := range []bool{false, true} {
		for args, builds := range map[string]string{"": "v2 v2 v2 g1", "--undo": "v1 v1 v1 g1"} {
			withInstalled(t, func(c *modelCluster) {
				d := c.inCanary()
				d.cutOff.Store(killed)
				d.interrupt()
				if <-d.done == nil {
					t.Error("an interrupted rollout has succeeded")
				}
				if killed {
					c.rollout("--dry-run", 0, "v2 v1 v1 g1") // it waits for the claim to lapse
				}
				c.wantProblem("rollout_interrupted: " + halfDone)
				c.rollout(args, 0, builds)
				c.wantProblem("")
			})
		}
	}
}

func TestAnInterruptedCanaryIsTriedAgain(t *testing.T) {
	withInstalled(t, func(c *modelCluster) {
		c.nodes = slices.Delete(c.nodes, 1, 3)
		d := c.inCanary()
		d.interrupt()
		if <-d.done == nil {
			t.Error("an interrupted rollout has succeeded")
		}
		c.wantProblem("rollout_interrupted: ") // although all hosts have one build
		c.rollout("--confirm", 1, "v2 g1", "finish it first")
		c.withProblem(health.HandlersFail, func(n *modelNode, _ time.Duration) bool { return n.build == "v2" })
		c.rollout("", 1, "v1 g1", "host-1 is the canary", "rolled back: host-1")
		c.wantProblem("")
	})
}

func TestASuspendedRolloutStopsOnceAnotherHasTakenOver(t *testing.T) {
	withInstalled(t, func(c *modelCluster) {
		d := c.inCanary()
		d.frozen.Store(true)
		c.rollout("--undo", 0, "v1 v1 v1 g1")
		close(d.thaw)
		if err := <-d.done; !strings.Contains(fmt.Sprint(err), "another rollout has taken over") {
			t.Errorf("the rollout has ended with: %v", err)
		}
		c.rollout("--dry-run", 0, "v1 v1 v1 g1")
		c.wantProblem("")
	})
}

func TestAnEarlierClaimFromANodeThatReturnsStopsNothing(t *testing.T) {
	withInstalled(t, func(c *modelCluster) {
		c.nodes[3].claim.Offer(api.RolloutClaim{ID: "earlier", Term: 7, Released: true})
		time.Sleep(time.Minute)
		c.nodes[3].down = true
		d := c.drive(new(rollout.Cluster))
		time.Sleep(time.Second)
		c.mu.Lock()
		c.nodes[3].down = false
		c.mu.Unlock()
		if err := <-d.done; err != nil {
			t.Error(err)
		}
	})
}

func TestRoomsThatStartDuringTheRehearsalGetACanary(t *testing.T) {
	withInstalled(t, func(c *modelCluster) {
		for _, n := range c.nodes {
			n.rooms = 0
		}
		c.behave = func(*modelNode, time.Duration, *second) { c.nodes[1].rooms = 1 } // once a host is planned
		c.rollout("", 0, "v2 v2 v2 g1", "host-2 is the canary")
	})
}

func TestRolloutFromThePreviousRelease(t *testing.T) {
	withInstalled(t, func(c *modelCluster) {
		for _, n := range c.nodes {
			n.released = true
		}
		c.install("v2", "g2")
		c.nodes[2].installed = "v1"
		c.rollout("", 1, "v1 v1 v1 g1", "build v1 on host-3")
		c.nodes[2].installed = "v2"
		d := c.inCanary()
		c.rollout("", 1, "v2 v1 v1 g1", "another rollout is running")
		d.interrupt()
		if <-d.done == nil {
			t.Error("an interrupted rollout has succeeded")
		}
		c.rollout("", 0, "v2 v2 v2 g2", "is the canary")
		c.rollout("--undo", 0, "v1 v1 v1 g1")
	})
}

func TestReloadDeploysOnlyANewBuild(t *testing.T) {
	withInstalled(t, func(c *modelCluster) {
		reload := func(wantErr string, restarts int) {
			t.Helper()
			before := c.nodes[0].restarts
			err := <-c.drive(&rollout.Cluster{Reload: true}).done
			if got := c.nodes[0].restarts - before; !strings.Contains(fmt.Sprint(err), wantErr) || got != restarts {
				t.Errorf("got %v after %d restarts, want %s after %d", err, got, wantErr, restarts)
			}
		}
		reload("<nil>", 1)
		reload("<nil>", 0)
		c.rollout("--undo", 0, "v1 v1 v1 g1")
		reload("build v2 was rolled back", 0)
	})
}

func TestARolloutInstallsABuildOnlyForAsLongAsItIsNeeded(t *testing.T) {
	withInstalled(t, func(c *modelCluster) {
		deploy := func(host int, build, wantErr, wantInstalled string) {
			t.Helper()
			n := c.nodes[host]
			err := <-c.drive(&rollout.Cluster{Install: func() (func() error, error) {
				was := n.installed
				n.installed = build
				return func() error { n.installed = was; return nil }, nil
			}}).done
			if !strings.Contains(fmt.Sprint(err), wantErr) || n.installed != wantInstalled {
				t.Errorf("got %v with %s installed, want %s with %s", err, n.installed, wantErr, wantInstalled)
			}
		}
		c.install("v1", "g1")
		deploy(0, "v2", "run the same command on each of the others", "v2")
		deploy(1, "v2", "build v1 on host-3", "v2")
		deploy(2, "v2", "<nil>", "v2")

		c.withProblem(health.HandlersFail, func(n *modelNode, _ time.Duration) bool { return n.build == "bad" })
		c.nodes[1].installed, c.nodes[2].installed = "bad", "bad"
		deploy(0, "bad", "halted at", "v2")

		c.install("v3", "g1")
		d := c.inCanary()
		deploy(1, "v4", "another rollout", "v3")
		if err := <-d.done; err != nil {
			t.Error(err)
		}
	})
}

func TestGatewaysOfTheSameProgramNeedTheBuildToo(t *testing.T) {
	withInstalled(t, func(c *modelCluster) {
		if err := <-c.drive(&rollout.Cluster{OneProgram: true}).done; !strings.Contains(fmt.Sprint(err), "build g1 on gateway-1") {
			t.Errorf("the rollout has ended with: %v", err)
		}
	})
}
