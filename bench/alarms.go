//go:build linux

package main

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/bench/rooms"
	"github.com/limpet-games/limpet/test/harness/cluster"
)

// alarmRun measures what alarms in unloaded rooms cost one host, and how late they fire.
type alarmRun struct {
	*runner
	cluster *cluster.Cluster
}

const (
	alarmDriver    = "driver/main"
	alarmsPerRound = 1000
	alarmInterval  = 10 * time.Millisecond
	// forgetTime is how long a host takes to unload a room, and to drop the writes that it keeps for a store rollback.
	forgetTime = 30 * time.Second
)

func alarmsCommand(r *runner, f *flags) action {
	count := f.Int("rooms", 100_000, "unloaded rooms with an alarm")
	f.require("rooms", fmt.Sprint("at least ", alarmsPerRound, " per round"), func() bool { return *count >= r.rounds*alarmsPerRound })
	return func(ctx context.Context) error {
		c, err := r.startCluster(ctx, "alarms", cluster.Config{Hosts: 1, Gateways: 1, Host: []string{"--log-level", "warn"}})
		if err != nil {
			return err
		}
		m := &alarmRun{r, c}
		if err := m.memory(ctx, *count); err != nil {
			return err
		}
		return r.eachRound(func(round int) error { return m.lateness(ctx, round*alarmsPerRound) })
	}
}

// memory creates rooms without alarms, which fill the host's caches, and then as many with one. Below 10,000 rooms, the
// host's history of activations is still growing.
func (m *alarmRun) memory(ctx context.Context, count int) error {
	if err := m.cluster.Create(ctx, alarmDriver); err != nil {
		return err
	}
	var heap [2]float64
	for i, run := range []rooms.AlarmRun{
		{Prefix: "clock/plain-", Rooms: count},
		{Prefix: "clock/alarm-", Rooms: count, First: time.Now().Add(24 * time.Hour)},
	} {
		m.progress.line("creating %d rooms named %sN", count, run.Prefix)
		if err := m.visit(ctx, run); err != nil {
			return err
		}
		var s rooms.AlarmStatus
		if err := cmp.Or(cluster.Sleep(ctx, forgetTime), m.cluster.Command(ctx, alarmDriver, rooms.AlarmRun{Heap: true}, &s)); err != nil {
			return err
		}
		heap[i] = float64(s.Heap)
	}
	m.add(fmt.Sprintf("%d alarms in unloaded rooms: bytes of host heap for each", count), (heap[1]-heap[0])/float64(count))
	return nil
}

// lateness advances some of the alarms, and waits for them.
func (m *alarmRun) lateness(ctx context.Context, from int) error {
	run := rooms.AlarmRun{Prefix: "clock/alarm-", From: from, Rooms: alarmsPerRound, First: time.Now().Add(forgetTime), Every: alarmInterval}
	if err := cmp.Or(m.visit(ctx, run), cluster.Sleep(ctx, time.Until(run.First)+alarmsPerRound*alarmInterval)); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	s, err := m.await(ctx, func(s rooms.AlarmStatus) bool { return len(s.Lateness) >= alarmsPerRound })
	if err != nil {
		return fmt.Errorf("%d of %d alarms have fired: %w", len(s.Lateness), alarmsPerRound, err)
	}
	m.add("lateness at 100 alarms per second: p99, ms", ms(percentile(s.Lateness, 99)))
	m.add("- p50", ms(percentile(s.Lateness, 50)))
	return nil
}

func (m *alarmRun) visit(ctx context.Context, run rooms.AlarmRun) error {
	if err := m.cluster.Command(ctx, alarmDriver, run, nil); err != nil {
		return err
	}
	_, err := m.await(ctx, func(s rooms.AlarmStatus) bool { return s.Visited == run.Rooms })
	return err
}

// await polls the driver until done returns true.
func (m *alarmRun) await(ctx context.Context, done func(rooms.AlarmStatus) bool) (s rooms.AlarmStatus, err error) {
	for err == nil && !done(s) {
		err = cmp.Or(cluster.Sleep(ctx, 200*time.Millisecond), m.cluster.Command(ctx, alarmDriver, rooms.AlarmRun{}, &s))
	}
	return s, err
}
