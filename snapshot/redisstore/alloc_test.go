//go:build integration && !race

package redisstore

import (
	"fmt"
	"testing"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// A process asks the store for these all the time.
func TestWhatCallsAllocate(t *testing.T) {
	s := dialed(t, shared.URL())
	const rooms = 64
	var reqs []snapshot.SaveRequest
	for i := range rooms {
		c := made(t, s, wire.RoomID(fmt.Sprint("k/", i)), 7)
		reqs = append(reqs, snapshot.SaveRequest{Claim: c, Data: make([]byte, 1000)})
	}
	save := func(n int) func() error {
		return func() error {
			for i := range reqs {
				reqs[i].Seq++
			}
			errs, err := s.Save(t.Context(), reqs[:n])
			if err == nil {
				err = errs[0]
			}
			return err
		}
	}
	if err := s.TakeLease(t.Context(), "n#1/1", time.Minute); err != nil {
		t.Fatal(err)
	}
	beat := uint64(0)
	for _, c := range []struct {
		what string
		most float64
		do   func() error
	}{
		{"a save", 40, save(1)},
		{"a save of 64 rooms", 40 + 18*rooms, save(rooms)},
		{"a beat", 40, func() error { beat++; _, err := s.Beat(t.Context(), "n#1", beat); return err }},
		{"a renewal", 20, func() error { return s.RenewLease(t.Context(), "n#1/1", time.Minute) }},
	} {
		got := testing.AllocsPerRun(200, func() {
			if err := c.do(); err != nil {
				t.Fatal(err)
			}
		})
		t.Logf("%s: %v allocations", c.what, got)
		if got > c.most {
			t.Errorf("%s: %v allocations, want at most %v", c.what, got, c.most)
		}
	}
}
