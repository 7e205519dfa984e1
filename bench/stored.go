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
	"time"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

// storedCommand compares the world template under serve with many stored profiles and with a tenth of them.
func storedCommand(r *runner, f *flags) action {
	g := &gameRun{runner: r, duration: 2 * time.Second}
	var count int
	f.StringVar(&g.game, "game", "", "executable of the template, in place of building it")
	f.intVar(&count, "rooms", 1_000_000, 1000, "stored profiles")
	return func(ctx context.Context) error {
		if err := g.build(ctx); err != nil {
			return err
		}
		many, few := &storedGame{gameRun: g, rooms: count}, &storedGame{gameRun: g, rooms: count / 10}
		if err := inOrder(ctx, few.fill, many.fill); err != nil {
			return err
		}
		return r.eachRound(func(int) error {
			small, errSmall := few.measure(ctx)
			large, errLarge := many.measure(ctx)
			if err := errors.Join(errSmall, errLarge); err != nil {
				return err
			}
			for i, f := range large {
				r.add(f.Name, f.Limpet[0]).by(fmt.Sprint(few.rooms, " rooms"), small[i].Limpet[0])
			}
			return nil
		})
	}
}

// storedGame is a server with stored profiles.
type storedGame struct {
	*gameRun
	rooms int
}

// serve calls f while the server runs.
func (g *storedGame) serve(ctx context.Context, f func(*gameServer) error) (err error) {
	server, err := serveGame(ctx, filepath.Join(g.dir, fmt.Sprint(g.rooms)), g.game, playSettings{args: []string{"--backup-every", "0"}})
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, server.Stop()) }()
	return f(server)
}

// fill stores copies of a bot's profile.
func (g *storedGame) fill(ctx context.Context) error {
	var data datadir.Dir
	if err := g.serve(ctx, func(s *gameServer) error {
		data = s.Data
		_, err := s.playBots(ctx, g.bots, 1, g.duration)
		return err
	}); err != nil {
		return err
	}
	store, err := sqlitestore.Open(ctx, data.Path(datadir.Store), sqlitestore.Config{})
	if err != nil {
		return err
	}
	defer func() { _ = store.Shut() }()
	listed, _, err := store.List(ctx, "", 100)
	for _, e := range listed {
		if e.Claim.Room.Kind() == "profile" {
			return g.copyRoom(ctx, store, e.Claim.Room, "profile", g.rooms, time.Time{})
		}
	}
	return cmp.Or(err, errors.New("the bot has no stored profile"))
}

func (g *storedGame) measure(ctx context.Context) (all figures, err error) {
	began := time.Now()
	err = g.serve(ctx, func(s *gameServer) error {
		all.add("start: ms", ms(time.Since(began)))
		p, err := s.playBots(ctx, g.bots, 100, g.duration)
		if err != nil {
			return err
		}
		all.add("join: p50, ms", p.Joins.P50)
		perRoom := time.Microsecond * time.Duration(g.rooms)
		for _, c := range []struct {
			name string
			unit time.Duration
			args []string
		}{
			{"ps: ms", time.Millisecond, []string{"ps", "--data", string(s.Data)}},
			{"backup: µs per room", perRoom, []string{"backup", "--data", string(s.Data), filepath.Join(s.dir, "backup")}},
			{"rehearsal: µs per room", perRoom, []string{"rehearse", "--json", "--data", s.Data.Path(datadir.Store)}},
		} {
			g.progress.line("%d rooms: %s", g.rooms, c.args[0])
			var notes bytes.Buffer
			cmd := exec.CommandContext(ctx, "taskset", append([]string{"-c", "0", g.game}, c.args...)...)
			cmd.Stderr, began = &notes, time.Now()
			if err := cmd.Run(); err != nil {
				return fmt.Errorf("%s: %w\n%s", c.args[0], err, &notes)
			}
			all.add(c.name, float64(time.Since(began))/float64(c.unit))
		}
		return nil
	})
	return all, err
}
