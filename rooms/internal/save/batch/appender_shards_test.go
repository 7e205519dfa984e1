package batch

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/snapshot"
)

// failsOneRoom is a store that cannot append to k/far before the given time.
type failsOneRoom time.Time

func (f failsOneRoom) Append(_ context.Context, reqs []snapshot.AppendRequest) ([]error, error) {
	errs := make([]error, len(reqs))
	for i, r := range reqs {
		if r.Claim.Room == "k/far" && time.Now().Before(time.Time(f)) {
			errs[i] = snapshot.ErrUnknown
		}
	}
	return errs, nil
}

func TestFailingRoomDelaysNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := NewAppender(failsOneRoom(time.Now().Add(time.Second)), func(int, time.Duration, error) {})
		go func() { _ = a.Run(t.Context()) }()
		near, far := a.NewTail(snapshot.Claim{Room: "k/near"}, 0, func() {}), a.NewTail(snapshot.Claim{Room: "k/far"}, 0, func() {})
		for n := uint64(1); n <= 100; n++ {
			far.Add(n, entries("a"))
			near.Add(n, entries("a"))
			synctest.Wait()
			if near.Stored() != n {
				t.Fatalf("entry %d waits", n)
			}
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(2 * restFor)
		if far.Stored() != 100 {
			t.Errorf("the room that failed has %d entries", far.Stored())
		}
	})
}
