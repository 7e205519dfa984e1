//go:build linux

package main

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"github.com/gorilla/websocket"

	"github.com/limpet-games/limpet/bench/shots"
	"github.com/limpet-games/limpet/bench/system"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/wire"
)

func shotsCommand(r *runner, _ *flags) action {
	return func(ctx context.Context) error {
		top, err := system.Module(ctx)
		if err != nil {
			return err
		}
		c, err := r.startCluster(ctx, "shots", cluster.Config{Data: filepath.Join(r.dir, "data"), Hosts: 1, Gateways: 1})
		for run := 0; run < 2*r.rounds && err == nil; run++ {
			err = r.shoot(ctx, top, c.URLs()[0], time.Duration(1+run%2)*100*time.Millisecond)
		}
		return err
	}
}

// shoot runs one player, and adds its figures.
func (all *figures) shoot(ctx context.Context, top, url string, rtt time.Duration) error {
	dialer := websocket.Dialer{Subprotocols: []string{wire.Subprotocol}}
	ws, _, err := dialer.DialContext(ctx, url, nil)
	if err != nil {
		return err
	}
	r, err := shots.Play(top, ws, "", rtt)
	if err != nil {
		return err
	}
	with, without := r.Hits()
	var excess time.Duration
	for _, s := range r.Forged {
		excess = max(excess, s.Rewind-s.RTT-shots.Allowance)
	}
	add := func(name string, value float64) { all.add(fmt.Sprint("round trip ", rtt, ": ", name), value) }
	add("misses of 20 shots at what is drawn", float64(len(r.Aimed)-with))
	add("misses without lag compensation", float64(len(r.Aimed)-without))
	add("measured round trip, ms", ms(r.Forged[0].RTT))
	add("rewind for a view time forged by 5 s, ms", ms(r.Forged[0].Rewind))
	add("of that, beyond round trip and allowance", ms(excess))
	return nil
}
