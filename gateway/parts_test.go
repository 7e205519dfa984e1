package gateway

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func (j *nodeJobs) count() int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return len(j.running)
}

// entries returns the total size of the table's maps.
func (t *routeTable) entries() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.rooms) + len(t.handles) + len(t.detached)
}

func TestOneJobPerNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var group runGroup
		var jobs nodeJobs
		var runs atomic.Int32
		group.init()
		job := func() { runs.Add(1); time.Sleep(time.Second) }
		first := jobs.start(&group, "a", job)
		if jobs.start(&group, "a", job) != first {
			t.Error("a second job started for the same node")
		}
		<-jobs.start(&group, "b", job)
		<-first
		<-jobs.start(&group, "a", job)
		group.close()
		<-jobs.start(&group, "a", job)
		group.stop()
		if runs.Load() != 3 || jobs.count() != 0 {
			t.Errorf("%d jobs ran and %d remain, want 3 and 0", runs.Load(), jobs.count())
		}
	})
}

// A handshake that is in flight at shutdown must not add a connection that nothing would close.
func TestClosedConnTableRejectsReservedConnections(t *testing.T) {
	var table connTable
	table.init(1, newMetrics(nil).connections)
	if !table.reserve() {
		t.Fatal("an empty table has no slot")
	}
	if table.reserve() {
		t.Error("a reserved slot does not count towards the limit")
	}
	table.close()
	if table.add(&conn{}) || table.count() != 0 {
		t.Error("a closed table accepts a connection")
	}
	if table.setDraining(false); table.reserve() {
		t.Error("a failed restart reopens a closed table")
	}
}
