//go:build linux

package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/limpet-games/limpet/bench/system"
	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/wire"
)

// rowsRun measures a room with many shared rows, of which one changes per tick.
type rowsRun struct {
	*runner
	cluster *cluster.Cluster
	client  *client.Client
	rows    int
}

// rowsCase is a kind of rooms.Rows. If it is marked, the kind without the prefix is measured too.
type rowsCase struct{ kind, about string }

var rowsCases = []rowsCase{
	{"marked-pointers", "marked map of pointers"},
	{"marked-values", "marked map of structs"},
	{"marked-near", "marked Near"},
	{"slice", "slice without marks"},
}

const (
	// rowsRound has two checkpoints, and one comparison of the rows without marks.
	rowsRound = 2 * time.Second
	// rowsWarmUp includes the first checkpoint, which encodes all rows.
	rowsWarmUp = 1500 * time.Millisecond
)

func rowsCommand(r *runner, f *flags) action {
	m := &rowsRun{runner: r}
	f.intVar(&m.rows, "rows", 60_000, 1, "number of shared rows")
	only := f.only("collections", []string{"pointers", "values", "near", "slice"})
	return func(ctx context.Context) (err error) {
		if m.cluster, err = r.startCluster(ctx, "rows", cluster.Config{Hosts: 1, Gateways: 1}); err != nil {
			return err
		}
		if m.client, err = client.Dial(ctx, client.Config{URLs: m.cluster.URLs()}); err != nil {
			return err
		}
		defer m.client.Close()
		for _, c := range rowsCases {
			if err == nil && slices.Contains(only(), strings.TrimPrefix(c.kind, "marked-")) {
				err = m.compare(ctx, c)
			}
		}
		return err
	}
}

// compare adds the figures of a case.
func (m *rowsRun) compare(ctx context.Context, c rowsCase) error {
	name := fmt.Sprintf("%d rows in a %s: ms of host CPU per tick, with checkpoints", m.rows, c.about)
	err := m.play(ctx, c.kind, func(cpu, encode float64) {
		m.add(name, cpu)
		m.add("- "+c.about+": ms that a checkpoint blocks the room", encode)
	})
	if plain, marked := strings.CutPrefix(c.kind, "marked-"); marked && err == nil {
		err = m.play(ctx, plain, func(cpu, _ float64) { m.of(name).by("without marks", cpu) })
	}
	return err
}

// play runs a room, and calls add after each round.
func (m *rowsRun) play(ctx context.Context, kind string, add func(cpu, encode float64)) error {
	m.progress.line("%s", kind)
	ctx, cancel := context.WithTimeout(ctx, time.Duration(m.rounds)*rowsRound+time.Minute)
	defer cancel()
	room, err := m.client.Join(ctx, wire.ModeJoinOrCreate, kind, "one", []byte(strconv.Itoa(m.rows)))
	if err != nil {
		return err
	}
	var seen struct {
		Ticks  int
		Encode float64
	}
	var cpu time.Duration
	for round, wait := 0, rowsWarmUp; round <= m.rounds; round, wait = round+1, rowsRound {
		ticks, before := seen.Ticks, cpu
		if err := cmp.Or(cluster.Sleep(ctx, wait), room.Sees(&seen)); err != nil {
			return err
		}
		if cpu, err = system.CPUTime(m.cluster.Hosts[0].Pid()); err != nil {
			return err
		}
		if round > 0 && seen.Ticks == ticks {
			return fmt.Errorf("%s: no tick in %v", kind, wait)
		}
		if round > 0 {
			add(ms(cpu-before)/float64(seen.Ticks-ticks), seen.Encode)
		}
	}
	// The figures count only if the store accepts the checkpoints.
	if _, err := room.Send([]byte("save")); err != nil {
		return err
	}
	if err := room.Settle(ctx); err != nil {
		return fmt.Errorf("%s: wait for a checkpoint: %w", kind, err)
	}
	return room.Leave(ctx)
}
