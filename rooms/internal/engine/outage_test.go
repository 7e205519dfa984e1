package engine

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/engine/mailbox"
)

func TestStandstillIsRecordedOnceByWhoeverRunsFirst(t *testing.T) {
	var s standstills
	began := time.Now()
	s.beat(began, watchInterval, nil)
	if got := s.latest(began.Add(2 * watchInterval)); got != nil {
		t.Fatalf("a late watchdog counts as a standstill: %v", got)
	}
	woke := began.Add(5 * time.Second)
	got := s.latest(woke)
	if got == nil || !got.from.Equal(began) || !got.to.Equal(woke) {
		t.Fatalf("a room that runs before the watchdog finds %v", got)
	}
	sleeper := &room{box: mailbox.New[event, inputSender](nil, 1, 1, 1)}
	s.beat(woke.Add(time.Millisecond), watchInterval, []*room{sleeper})
	if s.latest(woke.Add(watchInterval)) != got || !sleeper.box.TakeSignal() {
		t.Error("the watchdog has recorded it again, or has not woken the rooms")
	}
}
