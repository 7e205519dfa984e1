package watchdog

import (
	"testing"
	"time"
)

func TestStandstillIsRecordedOnceByWhoeverRunsFirst(t *testing.T) {
	var s Standstills
	began := time.Now()
	s.Beat(began, Interval)
	if got := s.Latest(began.Add(2 * Interval)); got != nil {
		t.Fatalf("a late watchdog counts as a standstill: %v", got)
	}
	woke := began.Add(5 * time.Second)
	got := s.Latest(woke)
	if got == nil || !got.From.Equal(began) || !got.To.Equal(woke) {
		t.Fatalf("a room that runs before the watchdog finds %v", got)
	}
	isNew := s.Beat(woke.Add(time.Millisecond), Interval)
	if s.Latest(woke.Add(Interval)) != got || !isNew {
		t.Error("the watchdog has recorded it again, or does not wake the rooms")
	}
}
