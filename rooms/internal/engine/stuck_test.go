package engine

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor"
)

// A process in which too many calls hang gives up no more rooms, and ends also
// where nobody else takes any.
func TestHangingCallsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &Host{Supervisor: &Supervisor{cpuTime: func() time.Duration { return 0 }}}
		var last *room
		for range maxStuck + 1 {
			last = &room{actor: new(actor.Room), id: "tally/one", calls: &callWatch{}}
			last.calls.Begin()
			for range stuckAfter/watchInterval + 1 {
				h.Supervisor.stuck.abandon(last, new(Config).readCPU)
			}
		}
		if n := h.Supervisor.stuck.count(); n != maxStuck || last.calls.isAbandoned() {
			t.Errorf("%d rooms given up, want %d, and the last left alone", n, maxStuck)
		}
		err := h.Supervisor.WatchStuckRooms(t.Context(), time.Hour, func() bool { return false })
		if err == nil || !strings.Contains(err.Error(), "64 calls") {
			t.Errorf("Hopeless: %v", err)
		}
		one := h.anyStuck()
		one.host = h
		h.Supervisor.stuck.remove(one)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := h.Supervisor.WatchStuckRooms(ctx, time.Hour, func() bool { return false }); err != nil {
			t.Errorf("Hopeless with one fewer: %v", err)
		}
		for range stuckAfter/watchInterval + 1 {
			h.Supervisor.stuck.abandon(last, new(Config).readCPU)
		}
		if !last.calls.isAbandoned() {
			t.Error("the room that had to wait is not given up when there is a place")
		}
	})
}

func (h *Host) anyStuck() *room {
	for r := range h.Supervisor.stuck.list {
		return r
	}
	return nil
}
