package routing

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/rungroup"
)

func TestOneJobPerNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		group := rungroup.New()
		var jobs nodeJobs
		var runs atomic.Int32
		job := func() { runs.Add(1); time.Sleep(time.Second) }
		first := jobs.start(group, "a", job)
		if jobs.start(group, "a", job) != first {
			t.Error("a second job started for the same node")
		}
		<-jobs.start(group, "b", job)
		<-first
		<-jobs.start(group, "a", job)
		group.Close()
		<-jobs.start(group, "a", job)
		group.Stop()
		if runs.Load() != 3 || len(jobs.running) != 0 {
			t.Errorf("%d jobs ran and %d remain, want 3 and 0", runs.Load(), len(jobs.running))
		}
	})
}
