package timer

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestChoresComeToShareTheirWakeUps(t *testing.T) {
	if wait := Aligned(time.Unix(0, 1e6), time.Second); wait != time.Second {
		t.Errorf("without a machine: %v", wait)
	}
	defer phase.Store(0)
	SetMachine("a")
	for _, period := range []time.Duration{250 * time.Millisecond, time.Second, 5 * time.Second} {
		for offset := time.Duration(0); offset < period; offset += period/7 + 1 {
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(offset)
				for range 11 {
					time.Sleep(period / 100) // the work
					began := time.Now()
					if !Tick(t.Context(), period) || time.Since(began) > period || time.Since(began) < period*9/10 {
						t.Errorf("period %v: waited %v", period, time.Since(began))
					}
				}
				if now := time.Now(); (now.UnixNano()+phase.Load())%int64(period) != 0 {
					t.Errorf("period %v, from %v: woke at %v", period, offset, now)
				}
			})
		}
	}
}

func TestMachinesDoNotWakeTogether(t *testing.T) {
	defer phase.Store(0)
	synctest.Test(t, func(t *testing.T) {
		woke := map[time.Duration]int{} // machines, by twentieth of the period
		for i := range 200 {
			SetMachine(fmt.Sprint("host-", i))
			for range 11 {
				Tick(t.Context(), time.Second)
			}
			if at := time.Duration(time.Now().Nanosecond()).Truncate(time.Second / 20); woke[at] < 25 {
				woke[at]++
			} else {
				t.Fatalf("more than 25 of 200 machines wake at %v", at)
			}
		}
	})
}

func TestTickEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	if cancel(); Tick(ctx, time.Hour) {
		t.Error("ticked")
	}
}
