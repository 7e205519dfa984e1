package daemon

import (
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"
)

func TestCPUReaderFollowsTheKernel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root := fstest.MapFS{}
		write := func(name, text string) { root[name] = &fstest.MapFile{Data: []byte(text + "\n")} }
		write("proc/self/cgroup", "0::/")
		write("sys/fs/cgroup/cpu.max", "25000 100000")
		write("proc/stat", "cpu  1000 0 1000 9000 0 0 0 7000 0 0")
		write("proc/self/task/1/schedstat", "5 1000000000 9")
		write("proc/self/task/2/schedstat", "5 8000000000 9")
		r := &cpuReader{root: root}
		before := r.read(time.Second)

		time.Sleep(poolInterval)
		write("sys/fs/cgroup/cpu.max", "50000 100000")
		write("proc/stat", "cpu  1060 0 1040 9000 0 0 0 7900 0 0")
		write("proc/self/task/1/schedstat", "5 3000000000 9")
		delete(root, "proc/self/task/2/schedstat")
		after := r.read(1500 * time.Millisecond) // half of what the machine has used

		if queued := after.Queued - before.Queued; queued != 2*time.Second || after.Stolen != 4500*time.Millisecond {
			t.Errorf("queued for %v, and %v stolen", queued, after.Stolen)
		}
		if before.Cores != 0.25 || after.Cores != 0.5 {
			t.Errorf("%v cores before the quota was doubled, and %v afterwards", before.Cores, after.Cores)
		}
	})
}
