//go:build linux

package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/limpet-games/limpet/bench/system"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/load"
	"github.com/limpet-games/limpet/test/kinds/profile"
)

// dataRun measures limpet data on one host with many stored profiles.
type dataRun struct {
	*runner
	cluster *cluster.Cluster
	cli     string
	players *load.Fleet
	trips   samples
}

const (
	dataPlayers = 50
	dataRate    = 200 // inputs per second
)

func dataCommand(r *runner, f *flags) action {
	var count int
	f.intVar(&count, "rooms", 1_000_000, 100, "stored profiles")
	return func(ctx context.Context) (err error) {
		m, dir := &dataRun{runner: r}, filepath.Join(r.dir, "profiles")
		m.trips.sent = map[*load.Player][]time.Time{}
		if m.cli, err = r.buildCLI(ctx); err != nil {
			return err
		}
		m.cluster, err = r.startCluster(ctx, "profiles", cluster.Config{Hosts: 1, Gateways: 1, Data: dir, Host: []string{"--log-level", "warn"}})
		if err != nil {
			return err
		}
		if err := m.fill(ctx, dir, count); err != nil {
			return err
		}
		if m.players, err = r.join(ctx, m.cluster, load.Config{Kind: "ledger", Rooms: dataPlayers, PerRoom: 1, OnEvent: m.trips.echo}); err != nil {
			return err
		}
		if err := cmp.Or(m.findPlayer(ctx, "first", copyName(count-1)), m.findPlayer(ctx, "next", copyName(count-2))); err != nil {
			return err
		}
		return r.eachRound(func(round int) error {
			user := copyName(count/2 + round)
			return errors.Join(
				m.scan(ctx, "export", count-round, "export", "profile"),
				m.scan(ctx, "search", 1, "find", "profile", "state.Name = "+user),
				m.delete(ctx, user))
		})
	}
}

// fill stores copies of a profile that the host has saved, as if their players had left.
func (m *dataRun) fill(ctx context.Context, dir string, count int) error {
	model := profile.State{Name: copyName(0), Gold: 1200, Items: map[string]int{"sword": 1, "potion": 3, "map": 1},
		Friends: []string{"ann", "bob"}, Since: time.Now()}
	if err := cmp.Or(m.cluster.Create(ctx, "stash/model"), m.cluster.Command(ctx, "stash/model", map[string]any{"type": "Set", "State": model}, nil)); err != nil {
		return err
	}
	store, err := sqlitestore.Open(ctx, dir, sqlitestore.Config{})
	if err != nil {
		return err
	}
	defer func() { _ = store.Shut() }()
	return m.copyRoom(ctx, store, "stash/model", "profile", count, time.Time{})
}

// lineCounter counts the lines that are written to it.
type lineCounter int

func (n *lineCounter) Write(b []byte) (int, error) {
	*n += lineCounter(bytes.Count(b, []byte("\n")))
	return len(b), nil
}

// command runs limpet data, which must print the given number of lines.
func (m *dataRun) command(ctx context.Context, want int, args ...string) (*syscall.Rusage, error) {
	var lines lineCounter
	var notes bytes.Buffer
	cmd := exec.CommandContext(ctx, m.cli, append(append([]string{"data"}, args...), "--ops", m.cluster.Hosts[0].Ops(""))...)
	cmd.Stdout, cmd.Stderr = &lines, &notes
	if err := cmd.Run(); err != nil || int(lines) != want {
		return nil, fmt.Errorf("limpet data %s printed %d lines, want %d: %v\n%s", args[0], lines, want, err, &notes)
	}
	return cmd.ProcessState.SysUsage().(*syscall.Rusage), nil
}

// scan measures a command that reads all profiles, and the players' round trips before and during it.
func (m *dataRun) scan(ctx context.Context, name string, want int, args ...string) error {
	if err := m.trips.send(ctx, m.players, dataRate, 5*time.Second); err != nil {
		return err
	}
	before, host := m.trips.take(), m.cluster.Hosts[0]
	memory, err := system.ProcUsage(host.Pid())
	if err != nil {
		return err
	}
	var usage *syscall.Rusage
	var took time.Duration
	used, done, most := measureCPU(m.cluster.Hosts), make(chan error, 1), memory
	go func(began time.Time) {
		var err error
		usage, err = m.command(ctx, want, args...)
		took = time.Since(began)
		done <- err
	}(time.Now())
	for len(done) == 0 && err == nil {
		err = m.trips.send(ctx, m.players, dataRate, 2*time.Second)
		if now, _ := system.ProcUsage(host.Pid()); now.RSS > most.RSS {
			most = now
		}
	}
	cpu, failed := used()
	if err := cmp.Or(<-done, err, failed); err != nil {
		return err
	}
	m.add(name+": s", took.Seconds())
	m.add(name+": CPU of the host and the command, s", (cpu[0] + time.Duration(usage.Utime.Nano()+usage.Stime.Nano())).Seconds())
	m.add(name+": memory of the command and growth of the host's, MB", (float64(usage.Maxrss)*1024+float64(most.RSS-memory.RSS))/1e6)
	m.add(name+": players' round trip: p99, ms", ms(percentile(m.trips.take(), 99))).by("before", ms(percentile(before, 99)))
	return nil
}

// findPlayer measures the console's search, for a part of a name in capitals.
func (m *dataRun) findPlayer(ctx context.Context, which, name string) error {
	var found time.Duration
	began, o := time.Now(), api.ProfilesOrder{Text: strings.ToUpper(name[1:])}
	for more := true; more; more = o.After != "" {
		var page api.ProfilesPage
		if err := m.cluster.Hosts[0].Admin(ctx, "/v1/data/profiles", o, &page); err != nil {
			return err
		}
		if found == 0 && len(page.Profiles) == 1 && page.Profiles[0].Name == name {
			found = time.Since(began)
		}
		o.After = page.Next
	}
	if found == 0 {
		return fmt.Errorf("the search does not find %s", name)
	}
	m.add(which+" search for a player: found after, s", found.Seconds())
	m.add(which+" search for a player: complete after, s", time.Since(began).Seconds())
	return nil
}

func (m *dataRun) delete(ctx context.Context, user string) error {
	began := time.Now()
	_, err := m.command(ctx, 2, "delete-user", user, "--yes", "--no-scan")
	m.add("deleting a user: ms", ms(time.Since(began)))
	return err
}
