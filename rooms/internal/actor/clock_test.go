package actor

import (
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
)

// machine is a clock as time.Now reads it, whose wall part can be set.
type machine struct {
	booted time.Time
	up     time.Duration
	off    time.Duration // of the wall part, in whole seconds
}

func newMachine() *machine { return &machine{booted: time.Now()} }

// now has a monotonic part that does not know of off.
func (m *machine) now() time.Time {
	t := m.booted.Add(m.up)
	// The wall part's seconds stand above 30 bits of nanoseconds, while there is a
	// monotonic part.
	*(*uint64)(unsafe.Pointer(&t)) += uint64(m.off/time.Second) << 30
	return t
}

func TestMachinesClockIsSet(t *testing.T) {
	m := newMachine()
	before := m.now()
	m.up, m.off = time.Minute, -time.Hour
	after := m.now()
	if d := after.Sub(before); d != time.Minute {
		t.Errorf("%v have passed, want a minute", d)
	}
	if d := after.Round(0).Sub(before.Round(0)); d != -59*time.Minute {
		t.Errorf("the wall clock went on by %v, want -59m", d)
	}
}

// Rounds, graces and ticks last as long as they were to, whatever is done to the
// clock of the machine.
func TestLengthsOfTimeDoNotHangOnTheWallClock(t *testing.T) {
	for name, off := range map[string]time.Duration{"back": -time.Hour, "forward": time.Hour} {
		t.Run(name, func(t *testing.T) {
			s, m := &script{}, newMachine()
			st := open(t, s, func(c *Config) {
				c.Kind.New = func() rooms.Handler { return ticking{s} }
				c.Kind.TickRate, c.Kind.Grace = 1, 8*time.Second
			})
			var err error
			if st.Room, err = New(st.cfg, m.now()); err != nil {
				t.Fatal(err)
			}
			st.now = m.now()
			began := st.API().Now()
			st.joins(st.a, 1)
			st.API().SetTimer("end", 5*time.Second)
			st.Detach(m.now(), st.a, peer.Who{Handle: 1, Member: 1, Generation: 1})
			s.calls = nil
			last, took := began, map[string]time.Duration{}
			for m.up = 0; m.up <= 12*time.Second; m.up += 100 * time.Millisecond {
				if m.up == 2*time.Second {
					m.off = off
				} else if m.up == 10*time.Second {
					m.off = 0
				}
				st.Tick(m.now())
				for _, call := range strings.Fields(s.took()) {
					if took[call] == 0 {
						took[call] = m.up
					}
				}
				if st.API().Now().Before(last) {
					t.Fatalf("after %v the room's time fell by %v", m.up, last.Sub(st.API().Now()))
				}
				last = st.API().Now()
				if next := st.Next().Sub(m.now()); next <= 0 || next > time.Second {
					t.Fatalf("after %v the next tick is due in %v", m.up, next)
				}
			}
			if d := last.Sub(began); d != 12*time.Second {
				t.Errorf("12 s took %v in the room", d)
			}
			if n := st.Ticks().Ran(); n != 12 || st.Ticks().Skipped() > 0 {
				t.Errorf("%d ticks ran and %d were left out in 12 s", n, st.Ticks().Skipped())
			}
			if d := took["timer:end"]; d < 5*time.Second || d > 6*time.Second {
				t.Errorf("a timer of 5 s took %v", d)
			}
			if d := took["leave:1:1"]; d < 8*time.Second || d > 9*time.Second {
				t.Errorf("a grace of 8 s took %v", d)
			}
		})
	}
}

func TestMachineSlept(t *testing.T) {
	s := &script{}
	st := open(t, s, func(c *Config) {
		c.Kind.New = func() rooms.Handler { return ticking{s} }
		c.Kind.TickRate, c.Kind.Grace = 1, 10*time.Second
	})
	st.joins(st.a, 1)
	st.API().SetTimer("night", time.Hour)
	st.Detach(st.now, st.a, peer.Who{Handle: 1, Member: 1, Generation: 1})
	st.sleep(2 * time.Second)
	s.calls = nil
	began := st.API().Now()
	st.Slept(st.now, 8*time.Hour, st.Clock(st.now).Add(8*time.Hour))
	st.Slept(st.now, 8*time.Hour, st.Clock(st.now)) // told twice, it knows already
	st.sleep(time.Second)
	st.called("timer:night tick:1s")
	if d := st.API().Now().Sub(began); d < 8*time.Hour || d > 8*time.Hour+2*time.Second {
		t.Errorf("the night took %v", d)
	}
	st.sleep(5 * time.Second)
	if calls := s.took(); strings.Contains(calls, "leave") {
		t.Errorf("a grace of 10 s ended within 8: %s", calls)
	}
	st.sleep(3 * time.Second)
	if calls := s.took(); !strings.Contains(calls, "leave:1:1") {
		t.Errorf("a grace of 10 s has not ended after 11: %s", calls)
	}
}

// packed is a room on its way.
func packed(t *testing.T, st *stage) (body, bag []byte) {
	t.Helper()
	body = st.saves()
	bag, err := st.Pack(st.now)
	if err != nil {
		t.Fatal(err)
	}
	return body, bag
}

// A host that does not know that its clock is off takes rooms in their own time.
func TestMoveToAHostWithAnotherClock(t *testing.T) {
	for name, d := range map[string]rooms.Durability{"saved": rooms.Checkpoint(time.Second), "journaled": rooms.Journal()} {
		for _, off := range []time.Duration{-time.Hour, 0, time.Hour} {
			t.Run(name+" "+off.String(), func(t *testing.T) {
				s := &script{}
				st := open(t, s, func(c *Config) {
					c.Kind.New = func() rooms.Handler { return ticking{s} }
					c.Kind.TickRate, c.Kind.Durability = 10, d
				})
				st.API().SetTimer("end", 5*time.Second)
				st.sleep(2 * time.Second)
				was := st.API().Now()
				cfg := st.cfg
				cfg.Saved, cfg.MigrationState = packed(t, st)
				cfg.Epoch, cfg.MaxTransit, cfg.JournalBase = cfg.Epoch+10, time.Second, st.Commit().LastEntry()
				there := st.now.Add(off)
				r, err := New(cfg, there)
				if err != nil {
					t.Fatal(err)
				}
				if d := r.API().Now().Sub(was); d < 0 || d > 1100*time.Millisecond {
					t.Errorf("the move took the room's time on by %v", d)
				}
				s.took()
				after := time.Duration(0)
				for ; !strings.Contains(s.took(), "timer:end") && after < 10*time.Second; after += 50 * time.Millisecond {
					r.Tick(there.Add(after))
				}
				if after < 1900*time.Millisecond || after > 3200*time.Millisecond {
					t.Errorf("a timer with 3 s left ran after %v", after)
				}
			})
		}
	}
}

// A checkpoint can be of a host whose clock was ahead of all others.
func TestRestoreKeepsTheTimeThatWasShown(t *testing.T) {
	st := open(t, &script{}, nil)
	st.API().SetTimer("end", 5*time.Second)
	st.sleep(2 * time.Second)
	here := st.now.Add(-time.Hour)
	next := st.again(st.saves(), &script{}, func(c *Config) { c.Time = st.Clock(st.now) })
	next.now = here
	next.Tick(here)
	if d := next.API().Now().Sub(st.API().Now()); d < 0 || d > time.Second {
		t.Errorf("a restore took the room's time on by %v", d)
	}
}
