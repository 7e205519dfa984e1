//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/wire"
)

// The load on the store: 1,500 journaled rooms append an entry per second each.
const (
	powerCutRooms   = 1500
	powerCutBatches = 25 // per second
	powerCutSeconds = 4
)

// powerCut measures what it costs that no power cut takes a confirmed write. It calls the store directly.
func (r *runner) powerCut(ctx context.Context) error {
	syncTime, syncCPU, err := timeSyncs(r.dir)
	if err != nil {
		return err
	}
	r.add("a sync of 1 MiB: slowest, ms", ms(syncTime))
	r.add("- its CPU time: ms", ms(syncCPU))
	dir, err := os.MkdirTemp(r.dir, "store-")
	if err != nil {
		return err
	}
	waits, cpu, err := appendSteadily(ctx, dir)
	if err != nil {
		return err
	}
	r.add("a journal write: p99, ms", ms(percentile(waits, 99)))
	r.add("- the store's CPU time: % of a core", 100*cpu.Seconds()/powerCutSeconds)
	return nil
}

// appendSteadily puts the load on a new store. It returns how long each batch took to be confirmed, and the CPU time of all.
func appendSteadily(ctx context.Context, dir string) (waits []time.Duration, cpu time.Duration, err error) {
	store, err := sqlitestore.Open(ctx, dir, sqlitestore.Config{})
	if err != nil {
		return nil, 0, err
	}
	defer func() { err = errors.Join(err, store.Shut()) }()
	var claims []snapshot.ClaimRequest
	for i := range powerCutRooms {
		claims = append(claims, snapshot.ClaimRequest{Room: wire.Room("profile", fmt.Sprint(i)), Holder: "bench#1/1", Nonce: 1, Mode: wire.ModeCreate})
	}
	rooms, err := store.Claim(ctx, claims)
	if err != nil {
		return nil, 0, err
	}
	const size = powerCutRooms / powerCutBatches
	began, cpuBefore, entries := time.Now(), ownCPUTime(), [][]byte{make([]byte, 100)}
	for n := range powerCutSeconds * powerCutBatches {
		due := began.Add(time.Duration(n+1) * time.Second / powerCutBatches)
		var batch []snapshot.AppendRequest
		for _, room := range rooms[n%powerCutBatches*size:][:size] {
			batch = append(batch, snapshot.AppendRequest{Claim: room.Claim, First: uint64(1 + n/powerCutBatches), Entries: entries})
		}
		if err := cluster.Sleep(ctx, time.Until(due)); err != nil {
			return nil, 0, err
		}
		errs, err := store.Append(ctx, batch)
		if err := errors.Join(append(errs, err)...); err != nil {
			return nil, 0, err
		}
		waits = append(waits, time.Since(due))
	}
	return waits, ownCPUTime() - cpuBefore, nil
}

// timeSyncs returns the longest time and the mean CPU time of syncing 1 MiB in dir.
func timeSyncs(dir string) (slowest, cpu time.Duration, err error) {
	const count = 20
	file, err := os.CreateTemp(dir, "sync-")
	if err != nil {
		return 0, 0, err
	}
	data := make([]byte, 1<<20)
	for i := 0; i < count && err == nil; i++ {
		_, err = file.WriteAt(data, 0)
		began, cpuBefore := time.Now(), ownCPUTime()
		err = cmp.Or(err, file.Sync())
		slowest, cpu = max(slowest, time.Since(began)), cpu+ownCPUTime()-cpuBefore
	}
	return slowest, cpu / count, errors.Join(err, file.Close())
}

func ownCPUTime() time.Duration {
	var used syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &used) // it fails only for invalid arguments
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}
