package batch

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// journals is a store whose calls take a millisecond.
type journals struct {
	mu       sync.Mutex
	down     bool
	reject   error
	calls    int
	appended map[wire.RoomID]string
}

func (j *journals) Append(_ context.Context, reqs []snapshot.AppendRequest) ([]error, error) {
	time.Sleep(time.Millisecond)
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.calls++; j.down {
		return nil, errors.New("connection refused")
	}
	errs := make([]error, len(reqs))
	for i, req := range reqs {
		if errs[i] = j.reject; j.reject == nil {
			j.appended[req.Claim.Room] += fmt.Sprintf("%d%s", req.First, bytes.Join(req.Entries, nil))
		}
	}
	return errs, nil
}

// after waits for a second, and then calls f under the store's lock.
func (j *journals) after(f func()) {
	time.Sleep(time.Second)
	j.mu.Lock()
	defer j.mu.Unlock()
	f()
}

func startAppender(t *testing.T, store *journals) *Appender {
	store.appended = map[wire.RoomID]string{}
	a := NewAppender(store, func(int, time.Duration, error) {})
	go func() { _ = a.Run(t.Context()) }()
	return a
}

func entries(s string) [][]byte { return bytes.Split([]byte(s), nil) }

func TestAppenderSharesCallsAmongRooms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &journals{}
		a := startAppender(t, store)
		var notified atomic.Int32
		var tails []*Tail
		for i := range 100 {
			tail := a.NewTail(snapshot.Claim{Room: wire.Room("k", fmt.Sprint(i))}, 4, func() { notified.Add(1) })
			tail.Add(5, entries("ab"))
			tails = append(tails, tail)
		}
		store.after(func() {
			if store.calls > 2 || len(store.appended) != 100 || notified.Load() != 100 {
				t.Errorf("%d calls for %d rooms, %d notified", store.calls, len(store.appended), notified.Load())
			}
		})
		for _, tail := range tails {
			if n, size, _ := tail.Lag(); tail.Stored() != 6 || n+size != 0 {
				t.Fatalf("stored %d, lag %d entries and %d bytes", tail.Stored(), n, size)
			}
		}
	})
}

func TestAppenderRetriesWithBackoffDuringAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &journals{down: true}
		tail := startAppender(t, store).NewTail(snapshot.Claim{Room: "k/a"}, 0, func() {})
		start := time.Now()
		tail.Add(1, entries("a"))
		tail.Add(2, entries("b"))
		store.after(func() {
			if n, size, since := tail.Lag(); n != 2 || size != 2 || !since.Equal(start) || store.calls < 5 || store.calls > 13 {
				t.Errorf("lag %d entries and %d bytes since %v, after %d calls", n, size, since, store.calls)
			}
			store.down = false
		})
		store.after(func() {
			if got := store.appended["k/a"]; got != "1ab" || tail.Stored() != 2 || tail.TakeErr() != nil {
				t.Errorf("appended %q, stored %d", got, tail.Stored())
			}
		})
	})
}

func TestRejectedTailWaitsForACheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &journals{reject: snapshot.ErrGap}
		tail := startAppender(t, store).NewTail(snapshot.Claim{Room: "k/a"}, 0, func() {})
		tail.Add(1, entries("abc"))
		store.after(func() {
			if err := tail.TakeErr(); !errors.Is(err, snapshot.ErrGap) || tail.TakeErr() != nil || store.calls != 1 {
				t.Errorf("%v after %d calls", err, store.calls)
			}
			store.reject = nil
		})
		tail.PauseAfter(1)
		store.after(tail.Pause)
		tail.ResumeAfter(2)
		store.after(tail.Close)
		tail.Add(4, entries("d"))
		store.after(func() {
			if got := store.appended["k/a"]; got != "3c" || tail.Stored() != 3 {
				t.Errorf("appended %q, stored %d", got, tail.Stored())
			}
		})
	})
}

// slowJournals is a store that commits every 20 ms.
type slowJournals struct{ calls, most atomic.Int32 }

func (j *slowJournals) Append(_ context.Context, reqs []snapshot.AppendRequest) ([]error, error) {
	j.most.Store(max(j.most.Load(), j.calls.Add(1)))
	defer j.calls.Add(-1)
	time.Sleep(time.Until(time.Now().Truncate(20 * time.Millisecond).Add(20 * time.Millisecond)))
	return make([]error, len(reqs)), nil
}

func TestEntriesJoinTheCommitThatACallWaitsFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := new(slowJournals)
		a := NewAppender(store, func(int, time.Duration, error) {})
		go func() { _ = a.Run(t.Context()) }()
		var stored atomic.Int32
		for i := range 20 {
			a.NewTail(snapshot.Claim{Room: wire.Room("k", fmt.Sprint(i))}, 0, func() { stored.Add(1) }).Add(1, entries("a"))
			time.Sleep(time.Millisecond)
		}
		synctest.Wait()
		if n := stored.Load(); n < 14 || store.most.Load() != maxCalls {
			t.Errorf("the first commit has %d of 20 rooms, from %d calls", n, store.most.Load())
		}
		time.Sleep(time.Second)
		if n := stored.Load(); n != 20 {
			t.Errorf("%d notifications for 20 rooms", n)
		}
	})
}
