//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/internal/base/botproto"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/test/harness/cluster"
)

const (
	checkFactor = 10               // multiplies the stored profiles for -check, which is faster than saving them all
	checkPause  = 15 * time.Second // between two checks
)

// compareCheck measures a server that checks its remote backup and pauses in turn. Two servers would differ by more than
// a check costs.
func (g *recoveryRun) compareCheck(ctx context.Context) (err error) {
	setup := recoverySetup{name: "checked", factor: checkFactor, remote: true}
	defer func() { _ = os.RemoveAll(filepath.Join(g.dir, "servers")) }() // or the runner does
	if err := g.prepareAll(ctx, []recoverySetup{setup}); err != nil {
		return err
	}
	server, err := serveGame(ctx, g.dirOf(setup.name), g.game, playSettings{args: []string{"--backup-every", "0", "--backup-to", g.storage.URL(setup.name)}})
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, server.discard()) }()
	if err := g.checkBackup(ctx, server); err != nil { // in place of the one after the first backup
		return err
	}
	with, without, err := g.playWithChecks(ctx, server)
	if err != nil {
		return err
	}
	if min(len(with), len(without)) < 2 {
		return errors.New("-check is too short for both a check and a pause")
	}
	name := fmt.Sprintf("check of %d profiles: a second's p99 for %d players", checkFactor*g.rooms, g.from)
	during, duringError := meanAndError(with)
	between, betweenError := meanAndError(without)
	g.add(name+", median, ms", median(with)).by("without", median(without))
	g.add("- worst, ms", slices.Max(with)).by("without", slices.Max(without))
	g.add("- mean, ms", during).by("without", between)
	g.add("added to the mean, ms", during-between)
	g.add("- its standard error, ms", math.Hypot(duringError, betweenError))
	return nil
}

// playWithChecks returns the players' p99 in each second during a check, and in each second of a pause.
func (g *recoveryRun) playWithChecks(ctx context.Context, server *gameServer) (with, without []float64, err error) {
	playing, stop := context.WithCancel(ctx)
	defer stop()
	var checking atomic.Bool
	var longest time.Duration
	var checks errgroup.Group
	checks.Go(func() error {
		for retry.Sleep(playing, checkPause) {
			began := time.Now()
			checking.Store(true)
			if err := g.checkBackup(playing, server); err != nil && playing.Err() == nil {
				return err
			}
			checking.Store(false)
			longest = max(longest, time.Since(began))
		}
		return nil
	})
	wasChecking, bots := false, 0
	err = server.runBots(ctx, g.bots, g.from, g.checkFor, func(r botproto.Report) error {
		isChecking := checking.Load()
		switch {
		case !r.Settled || r.Done:
			return nil
		case isChecking || wasChecking:
			with = append(with, r.Last.Latency.P99)
		default:
			without = append(without, r.Last.Latency.P99)
		}
		wasChecking, bots = isChecking, r.Playing
		return nil
	})
	stop()
	err = errors.Join(err, checks.Wait())
	g.addMissingBots(bots)
	g.add("longest check during play, s", longest.Seconds())
	return with, without, err
}

// checkBackup has the server check its newest backup, and waits for the result.
func (g *recoveryRun) checkBackup(ctx context.Context, server *gameServer) error {
	_, err := cluster.Output(ctx, ".", "taskset", "-c", "0", "nice", "-n", "19", g.game, "backup", "--check", "--data", string(server.Data))
	return err
}
