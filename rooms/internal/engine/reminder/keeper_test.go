package reminder

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/save/recentwrites"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/shard"
	"github.com/limpet-games/limpet/wire"
)

// store keeps the last reminder that it has taken, without its data.
type store struct {
	snapshot.Reminders
	down atomic.Bool
	last atomic.Pointer[snapshot.Reminder]
}

func (s *store) Remind(_ context.Context, all []snapshot.Reminder) error {
	if s.down.Load() {
		return snapshot.ErrUnknown
	}
	last := all[len(all)-1]
	last.Data = nil
	s.last.Store(&last)
	return nil
}

func withWriter(t *testing.T, test func(*testing.T, *Writer, *store)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := new(store)
		w := NewWriter(WriterConfig{
			Store: s, Now: time.Now, Outage: func() *shard.Outage { return nil }, Rewrites: recentwrites.New(time.Second, zerolog.Nop()),
			Backoff: retry.Backoff{Initial: time.Millisecond, Max: 10 * time.Millisecond}, Noted: func(error) {},
		})
		go func() { _ = w.Run(t.Context()) }() // it never fails
		test(t, w, s)
	})
}

// emptyRoom is a room without members.
type emptyRoom struct{ needs actor.Needs }

func (r *emptyRoom) Needs() actor.Needs            { return r.needs }
func (r *emptyRoom) Clock(now time.Time) time.Time { return now }
func (r *emptyRoom) Active() int                   { return 0 }

type waker struct{ woken atomic.Bool }

func (w *waker) Wake() { w.woken.Store(true) }

func TestWorkWaitsForItsReminderWhichEndsWithIt(t *testing.T) {
	withWriter(t, func(t *testing.T, w *Writer, s *store) {
		var k Keeper
		var loop waker
		room, began := &emptyRoom{actor.Needs{Due: true}}, time.Now()
		in := Instance{w, &snapshot.Claim{Room: "k/a", Incarnation: 1, Epoch: 3}, room}
		s.down.Store(true)
		k.Update(in, began, time.Now(), false, &loop)
		time.Sleep(time.Second)
		if !k.Awaited(room) || !k.AskedAt(room, began).Equal(began) || loop.woken.Load() {
			t.Error("the work does not wait in an outage")
		}
		s.down.Store(false)
		time.Sleep(2 * Ahead)
		if got := s.last.Load(); k.Awaited(room) || !loop.woken.Load() || got.Version != 6 || !got.At.After(time.Now()) {
			t.Errorf("after the outage, the store has %+v", got)
		}
		room.needs = actor.Needs{}
		k.Update(in, began, time.Now(), false, &loop)
		time.Sleep(2 * Interval)
		if got := s.last.Load(); !got.At.IsZero() {
			t.Errorf("after the work, the store has %+v", got)
		}
	})
}

func TestUnloadedRoomIsStartedAheadOfItsAlarm(t *testing.T) {
	withWriter(t, func(t *testing.T, w *Writer, s *store) {
		var k Keeper
		alarm := time.Now().Add(time.Hour)
		in := Instance{w, &snapshot.Claim{Room: "k/a", Incarnation: 1, Epoch: 3}, &emptyRoom{actor.Needs{StoredAlarm: alarm}}}
		if err := k.Unload(in).Wait(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := s.last.Load(); got == nil || got.Version != 7 || !got.At.Equal(alarm.Add(-AlarmLead)) {
			t.Errorf("ahead of the last save, the store has %+v", got)
		}
		k.Unloaded(in) // the room had removed its alarm
		synctest.Wait()
		if got := s.last.Load(); !got.At.IsZero() {
			t.Errorf("after the last save, the store has %+v", got)
		}
	})
}

func TestRetainedRemindersAreBounded(t *testing.T) {
	withWriter(t, func(t *testing.T, w *Writer, _ *store) {
		const fit = maxMemory / snapshot.MaxReminderBytes
		data := make([]byte, snapshot.MaxReminderBytes-overhead)
		for n := range fit + 10 {
			w.Put(snapshot.Reminder{Room: "k/a", Incarnation: wire.Incarnation(n + 1), At: time.Now().Add(time.Hour), Data: data})
		}
		time.Sleep(2 * Interval)
		if n := w.Len(); n != fit {
			t.Errorf("%d reminders are in memory, want %d", n, fit)
		}
	})
}
