//go:build linux

package main

import (
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/limpet-games/limpet/bench/system"
)

// timeSmallSyncs returns the median time to overwrite a page of a file in dir and sync it, with a pause before each.
func timeSmallSyncs(dir string) (time.Duration, error) {
	file, err := os.CreateTemp(dir, "sync-")
	if err != nil {
		return 0, err
	}
	page, times := make([]byte, 4096), make([]time.Duration, 101)
	for i := 0; i < len(times) && err == nil; i++ {
		time.Sleep(3 * time.Millisecond)
		began := time.Now()
		_, err = file.WriteAt(page, 0)
		err = errors.Join(err, syscall.Fdatasync(int(file.Fd())))
		times[i] = time.Since(began)
	}
	slices.Sort(times)
	return times[len(times)/2], errors.Join(err, file.Close(), os.Remove(file.Name()))
}

// measureKernelThreads starts measuring the kernel's threads, which do a part of the writes. used returns the CPU time since
// then of those that still exist. It is 0 in a container, which hides them.
func measureKernelThreads() (used func() time.Duration) {
	before := kernelThreads()
	return func() (sum time.Duration) {
		for id, now := range kernelThreads() {
			sum += now - before[id]
		}
		return sum
	}
}

// kernelThreads returns the CPU time of each of the kernel's threads.
func kernelThreads() map[int]time.Duration {
	const kthreadd = "2"
	if name, _ := os.ReadFile("/proc/" + kthreadd + "/comm"); string(name) != "kthreadd\n" {
		return nil
	}
	times := map[int]time.Duration{}
	entries, _ := os.ReadDir("/proc") // it has just been read
	for _, e := range entries {
		status, _ := os.ReadFile("/proc/" + e.Name() + "/status") // not all entries are processes
		if id, err := strconv.Atoi(e.Name()); err == nil && strings.Contains(string(status), "\nPPid:\t"+kthreadd+"\n") {
			if used, err := system.CPUTime(id); err == nil { // the thread may have ended
				times[id] = used
			}
		}
	}
	return times
}
