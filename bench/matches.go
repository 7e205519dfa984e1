//go:build linux

package main

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/limpet-games/limpet/bench/rooms"
	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/wire"
)

const (
	matchesInUse = 1000
	// sleepTime is how long a host takes to unload a room with the default EmptyAfter, and to forget its writes.
	sleepTime = 30*time.Second + forgetTime
)

// matchRun is a host on SQLite and a gateway, with default settings. Player n is in match n, and has a seat in each match whose
// number differs from that by a multiple of matchesInUse.
type matchRun struct {
	*runner
	cluster *cluster.Cluster
	players [matchesInUse]*client.Client
}

func matchesCommand(r *runner, f *flags) action {
	count := f.Int("rooms", 100_000, "open matches, of which 1,000 are in use")
	f.require("rooms", "at least 1,000, and 100 per round", func() bool { return *count >= matchesInUse+r.rounds*callsPerFeature })
	return func(ctx context.Context) (err error) {
		m := &matchRun{runner: r}
		m.cluster, err = r.startCluster(ctx, "matches", cluster.Config{Hosts: 1, Gateways: 1, Data: filepath.Join(r.dir, "matches"), NoRedis: true,
			Host: []string{"--log-level", "warn"}, Edge: []string{"--log-level", "warn", "--guests"}})
		if err != nil {
			return err
		}
		defer m.disconnect()
		if err := m.compareMemory(ctx, *count); err != nil {
			return err
		}
		return r.eachRound(func(round int) error { return m.open(ctx, matchesInUse+round*callsPerFeature) })
	}
}

func (m *matchRun) disconnect() {
	for _, c := range m.players {
		if c != nil {
			c.Close()
		}
	}
}

// join enters a match, and tries again for as long as the server is only busy.
func (m *matchRun) join(ctx context.Context, mode wire.Mode, match int) (*client.Room, error) {
	for {
		room, err := m.players[match%matchesInUse].Join(ctx, mode, "match", fmt.Sprint(match), nil)
		if err == nil {
			return room, room.Ready(ctx)
		}
		if !slices.Contains([]wire.Code{wire.CodeBusy, wire.CodeTimeout, wire.CodeUnavailable}, wire.CodeOf(err).Code) || cluster.Sleep(ctx, time.Second) != nil {
			return nil, fmt.Errorf("match %d: %w", match, err)
		}
	}
}

func (m *matchRun) compareMemory(ctx context.Context, count int) error {
	err := inParallel(ctx, matchesInUse, func(ctx context.Context, n int) (err error) {
		if m.players[n], err = client.Dial(ctx, client.Config{URLs: m.cluster.URLs(), Guest: client.NewGuest}); err == nil {
			_, err = m.join(ctx, wire.ModeJoinOrCreate, n)
		}
		return err
	})
	if err := cmp.Or(err, m.cluster.Create(ctx, alarmDriver)); err != nil {
		return err
	}
	heapBefore, residentBefore, err := m.memory(ctx)
	if err != nil {
		return err
	}
	m.progress.line("beginning %d more matches", count-matchesInUse)
	err = inParallel(ctx, count-matchesInUse, func(ctx context.Context, n int) error {
		room, err := m.join(ctx, wire.ModeJoinOrCreate, matchesInUse+n)
		if err != nil {
			return err
		}
		return room.StepAway(ctx)
	})
	if err != nil {
		return err
	}
	heap, resident, err := m.memory(ctx)
	if err != nil {
		return err
	}
	const baseline = "only those in use"
	m.add(fmt.Sprintf("%d open matches: the host's live heap, MiB", count), heap).by(baseline, heapBefore)
	m.add("- its resident memory without files, MiB", resident).by(baseline, residentBefore)
	return nil
}

// memory returns the host's memory in MiB, once the matches that nobody is in have unloaded.
func (m *matchRun) memory(ctx context.Context) (heap, resident float64, err error) {
	var s rooms.AlarmStatus
	err = cmp.Or(cluster.Sleep(ctx, sleepTime), m.cluster.Command(ctx, alarmDriver, rooms.AlarmRun{Heap: true}, &s), cluster.Sleep(ctx, forgetTime))
	return float64(s.Heap) / (1 << 20), float64(pid(m.cluster.Hosts[0].Pid()).field("status", "RssAnon:")) / 1024, err
}

// open returns to some sleeping matches, and makes a move in each.
func (m *matchRun) open(ctx context.Context, first int) error {
	var opened, moved []time.Duration
	for match := first; match < first+callsPerFeature; match++ {
		began := time.Now()
		room, err := m.join(ctx, wire.ModeJoin, match)
		opened = append(opened, time.Since(began))
		if err := cmp.Or(err, cluster.Sleep(ctx, featurePause)); err != nil {
			return err
		}
		began = time.Now()
		err = ask(ctx, room, rooms.Move{})
		moved = append(moved, time.Since(began))
		if err := cmp.Or(err, room.StepAway(ctx), cluster.Sleep(ctx, featurePause)); err != nil {
			return err
		}
	}
	m.add("opening a sleeping match, until its state has arrived: p50, ms", ms(percentile(opened, 50))).by("a move's request", ms(percentile(moved, 50)))
	return nil
}
