package claimer

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/rooms/internal/engine/storehealth"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// answeringStore answers each claim with an error that depends on its room.
type answeringStore struct {
	answer func(wire.RoomID) error
	open   int // granted claims, less closed ones
}

func (s *answeringStore) Claim(_ context.Context, reqs []snapshot.ClaimRequest) ([]snapshot.ClaimResult, error) {
	err := s.answer(reqs[0].Room)
	if err == nil {
		s.open++
	}
	return []snapshot.ClaimResult{{Err: err}}, nil
}

func (s *answeringStore) Close(context.Context, []snapshot.CloseRequest) ([]error, error) {
	s.open--
	return []error{nil}, nil
}

func TestClaimMonitor(t *testing.T) {
	broken := fmt.Errorf("%w: constraint failed", snapshot.ErrUnknown)
	always := func(err error) func(wire.RoomID) error { return func(wire.RoomID) error { return err } }
	for _, tt := range []struct {
		name              string
		answer            func(wire.RoomID) error
		outage            bool
		logged, rejecting bool
	}{
		{name: "all rooms", answer: always(broken), logged: true, rejecting: true},
		{name: "one room", logged: true, answer: func(id wire.RoomID) error { return map[wire.RoomID]error{"k/a": broken}[id] }},
		{name: "held elsewhere", answer: always(&snapshot.HeldError{Holder: "other"})},
		{name: "no such room", answer: always(snapshot.ErrNoRoom)},
		{name: "busy", answer: always(fmt.Errorf("wait for the write lock: %w", context.DeadlineExceeded))},
		{name: "slow", answer: always(fmt.Errorf("%w: %w", snapshot.ErrUnknown, os.ErrDeadlineExceeded))},
		{name: "outage", answer: always(errors.New("connection refused")), outage: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var log strings.Builder
				store := &answeringStore{answer: tt.answer}
				m := newClaimMonitor(store, "n/nobody", func() bool { return !tt.outage }, new(storehealth.Gate).Pass, zerolog.New(&log))
				go func() { _ = m.run(t.Context()) }()
				for range 100 {
					_, _ = m.claim(t.Context(), []snapshot.ClaimRequest{{Room: "k/a"}})
					time.Sleep(250 * time.Millisecond)
					synctest.Wait()
					if err := m.check(); err != nil && !tt.rejecting {
						t.Fatal(err)
					}
				}
				if err := m.check(); tt.rejecting && !errors.Is(err, broken) {
					t.Errorf("got %v, want the store's error", err)
				}
				if n := strings.Count(log.String(), `constraint failed","room":"k/a"`); tt.logged && n != 3 || !tt.logged && log.Len() > 0 {
					t.Errorf("logged in 25 s:\n%s", &log)
				}
				if store.open != 0 {
					t.Errorf("%d probes were not closed", store.open)
				}
				store.answer = always(nil)
				if _, _ = m.claim(t.Context(), []snapshot.ClaimRequest{{Room: "k/b"}}); m.check() != nil {
					t.Errorf("after a granted claim: %v", m.check())
				}
			})
		})
	}
}
