package daemon

import (
	"fmt"
	"io/fs"
	"time"
)

// withheld adds up the CPU time that a process has wanted and not received. Only Linux reports it; elsewhere it stays 0.
type withheld struct {
	queued, stolen time.Duration // see pressure.CPU

	// The counters at the last update.
	threads           map[string]time.Duration
	used, busy, steal time.Duration
}

// update reads the kernel's counters. used is the process's CPU time.
func (w *withheld) update(root fs.FS, used time.Duration) {
	threads := runQueueTimes(root)
	for id, queued := range threads { // their sum would fall when a thread ends
		w.queued += max(0, queued-w.threads[id])
	}
	w.threads = threads

	// Steal time is known only for the machine. Each process bears it in proportion to its CPU time.
	busy, steal := machineTimes(root)
	if own := used - w.used; w.busy > 0 && own > 0 {
		share := float64(own) / float64(max(own, busy-w.busy))
		w.stolen += time.Duration(share * float64(max(0, steal-w.steal)))
	}
	w.used, w.busy, w.steal = used, busy, steal
}

// runQueueTimes returns how long each thread of this process has been ready to run without running.
func runQueueTimes(root fs.FS) map[string]time.Duration {
	times := map[string]time.Duration{}
	threads, _ := fs.ReadDir(root, "proc/self/task")
	for _, thread := range threads {
		line, _ := fs.ReadFile(root, "proc/self/task/"+thread.Name()+"/schedstat") // the thread may have ended
		var ran, queued time.Duration
		if _, err := fmt.Sscan(string(line), &ran, &queued); err == nil {
			times[thread.Name()] = queued
		}
	}
	return times
}

// machineTimes returns how long the machine's CPUs have run processes, and how long the hypervisor has kept them waiting.
// Both are 0 if they are unknown.
func machineTimes(root fs.FS) (busy, steal time.Duration) {
	const tick = 10 * time.Millisecond // USER_HZ is 100
	stat, _ := fs.ReadFile(root, "proc/stat")
	var user, nice, system, other time.Duration
	if _, err := fmt.Sscanf(string(stat), "cpu %d %d %d %d %d %d %d %d", &user, &nice, &system, &other, &other, &other, &other, &steal); err != nil {
		return 0, 0
	}
	return (user + nice + system) * tick, steal * tick
}
