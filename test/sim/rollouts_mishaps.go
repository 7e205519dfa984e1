package sim

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/health"
	"github.com/limpet-games/limpet/internal/ops/turn"

	shipped "github.com/limpet-games/limpet/internal/ops/rollout"
)

// This file has the mishaps of an operator. Each precedes a harmless release while there is no fault, and checks its outcome.

// forgetAHost rolls out a release that one host of a cluster lacks. That must change nothing.
func (d *deploy) forgetAHost() {
	if len(d.hosts) < 2 {
		return
	}
	forgotten := pick(d.r, d.hosts)
	d.s.programs.install(forgotten.node, d.good)
	defer d.install(d.next)
	err := shipped.Run(context.Background(), d.fleet(d.good, d.next), releasePolicy, func(string) {})
	if !strings.Contains(fmt.Sprint(err), string(d.good)+" on "+forgotten.Name()) || !d.allRun(d.good) {
		d.s.failf("release", "%s lacks %s, and the rollout has ended with: %v", forgotten.Name(), d.next, err)
	}
	d.s.count("releases that a host lacked", 1)
}

// mortalTransport is that of a command which is killed when ctx ends.
type mortalTransport struct {
	http.RoundTripper
	ctx context.Context
}

func (t mortalTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if t.ctx.Err() != nil {
		return nil, errors.New("killed")
	}
	return t.RoundTripper.RoundTrip(r)
}

// killInCanary kills a cluster's rollout during its canary. The verdict must say so.
func (d *deploy) killInCanary() {
	ctx, kill := context.WithCancel(context.Background())
	defer kill()
	fleet := d.fleet(d.good, d.next).(*shipped.Cluster)
	fleet.Admin.HTTP = &http.Client{Transport: mortalTransport{d.s.api.Transport, ctx}}
	_ = shipped.Run(ctx, fleet, releasePolicy, func(line string) { // it has been killed
		if strings.Contains(line, "is the canary") {
			kill()
		}
	})
	time.Sleep(turn.Lifetime)
	if !d.hasProblem(health.RolloutInterrupted) {
		d.s.failf("release", "the rollout of %s was killed, and the verdict does not say so", d.next)
	}
	d.s.count("releases interrupted", 1)
}

// rollOutTwice starts a second rollout during the canary of the first. It must be refused.
func (d *deploy) rollOutTwice() {
	err := shipped.Run(context.Background(), d.fleet(d.good, d.next), releasePolicy, func(string) {})
	if !strings.Contains(fmt.Sprint(err), "another rollout is running") {
		d.s.failf("release", "a second rollout of %s has ended with: %v", d.next, err)
	}
	d.s.count("second rollouts", 1)
}

// checkEnd checks what a rollout without faults has left if it has succeeded.
func (d *deploy) checkEnd() {
	if !d.allRun(d.next) {
		d.s.failf("release", "the rollout of %s has succeeded, but not all hosts run it", d.next)
	}
	if d.hasProblem(health.RolloutInterrupted) || d.hasProblem(health.BuildsDiffer) {
		d.s.failf("release", "the rollout of %s has succeeded, but the verdict has it as half done", d.next)
	}
}

func (d *deploy) hasProblem(c *health.Condition) bool {
	h, err := admin.GetHealth.Call(context.Background(), d.client(), admin.Nothing{})
	if err != nil {
		d.s.failf("release", "without a fault, there is no verdict: %v", err)
	}
	return slices.ContainsFunc(h.Problems, func(p api.Problem) bool { return p.Code == c.Code })
}
