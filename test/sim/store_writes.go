package sim

import (
	"context"
	"slices"
	"sync"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/test/support/simdisk"
)

// storeWrite is one attempt to write a checkpoint or a journal entry.
type storeWrite struct {
	claim      snapshot.Claim
	seq, entry uint64 // one of them is 0
	hash       uint64 // of the data

	// If this attempt is what committed the write, it did so after began. If it is confirmed, the write was committed by ended.
	began, ended simdisk.Position
	confirmed    bool
}

// writeLog records the hosts' writes by the clock of the disk, in the order in which they began.
type writeLog struct {
	disk *simdisk.Disk

	mu  sync.Mutex
	all []storeWrite
}

// begin records the writes of one request. confirm is to be called if the request succeeds.
func (l *writeLog) begin(writes ...storeWrite) (confirm func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	first := len(l.all)
	for _, w := range writes {
		w.began = l.disk.Position()
		l.all = append(l.all, w)
	}
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		for i := range writes {
			w := &l.all[first+i]
			w.ended, w.confirmed = l.disk.Position(), true
		}
	}
}

func (l *writeLog) list() []storeWrite {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.all)
}

// lastConfirmed returns the position by which all confirmed writes were committed.
func (l *writeLog) lastConfirmed() (position simdisk.Position) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, w := range l.all {
		position = max(position, w.ended)
	}
	return position
}

// loggedStore records its writes.
type loggedStore struct {
	fullStore
	log *writeLog
}

func (s loggedStore) Save(ctx context.Context, reqs []snapshot.SaveRequest) ([]error, error) {
	var pending confirmations
	for _, q := range reqs {
		pending = append(pending, s.log.begin(storeWrite{claim: q.Claim, seq: q.Seq, hash: xxhash.Sum64(q.Data)}))
	}
	return pending.settle(s.fullStore.Save(ctx, reqs))
}

func (s loggedStore) Append(ctx context.Context, reqs []snapshot.AppendRequest) ([]error, error) {
	var pending confirmations
	for _, q := range reqs {
		var writes []storeWrite
		for i, e := range q.Entries {
			writes = append(writes, storeWrite{claim: q.Claim, entry: q.First + uint64(i), hash: xxhash.Sum64(e)})
		}
		pending = append(pending, s.log.begin(writes...))
	}
	return pending.settle(s.fullStore.Append(ctx, reqs))
}

// confirmations has the result of writeLog.begin for each request of a call.
type confirmations []func()

// settle confirms the requests that have succeeded, and returns its arguments.
func (c confirmations) settle(results []error, err error) ([]error, error) {
	for i, refusal := range results {
		if err == nil && refusal == nil {
			c[i]()
		}
	}
	return results, err
}
