package runqueue

import (
	"sync"
	"testing"
)

func TestGroupSpreadsAndRunsAllJobs(t *testing.T) {
	g := Group{New(nil), New(nil), New(nil)}
	defer g.Close()
	var jobs sync.WaitGroup
	for range 1000 {
		jobs.Add(1)
		g.Add(job(jobs.Done), Events)
	}
	jobs.Wait()
	for i, q := range g {
		q.mu.Lock()
		if cap(q.lanes[Events].jobs) == 0 {
			t.Errorf("queue %d has had no job", i)
		}
		q.mu.Unlock()
	}
	g.Await(t.Context())
}
