//go:build linux

package main

import (
	"context"
	"fmt"
	"slices"
	"syscall"
	"time"

	crash "github.com/limpet-games/limpet/internal/base/sys/fault"
	"github.com/limpet-games/limpet/test/harness/cluster"
)

// passWithin bounds a gateway's restart in place.
const passWithin = 30 * time.Second

func passOn(ctx context.Context, r *campaign, hit hitting) (string, error) {
	g := r.gateway()
	hit(onGateway(g))
	ctx, cancel := context.WithTimeout(ctx, passWithin)
	defer cancel()
	s, err := cluster.RestartInPlace(ctx, g, g.Name, func() error { g.Signal(syscall.SIGUSR2); return nil })
	if err == nil && s.Players == nil {
		err = fmt.Errorf("%s exited during its handover: %+v", g.Name, s)
	}
	if err != nil {
		return g.Name, err
	}
	return fmt.Sprintf("%s, %d connections, paused for %.0f ms", g.Name, s.Players.Resumed, s.Players.PauseMS), nil
}

func killInPassing(ctx context.Context, r *campaign, hit hitting) (string, error) {
	var points []string
	for name, where := range crash.Points {
		if where == crash.Pass {
			points = append(points, name)
		}
	}
	slices.Sort(points)
	g, point := r.gateway(), points[r.rng.IntN(len(points))]
	what := fmt.Sprintf("%s at %s", g.Name, point)
	hit(onGateway(g))
	if err := g.Arm(point); err != nil {
		return what, err
	}
	time.Sleep(20 * time.Millisecond) // it looks every 5 ms
	g.Signal(syscall.SIGUSR2)
	ctx, cancel := context.WithTimeout(ctx, passWithin)
	defer cancel()
	if err := g.Ended(ctx); err != nil {
		return what, err
	}
	if err := g.Arm(""); err != nil {
		return what, err
	}
	return what, restart(ctx, g)
}
