package actor

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/wire"
)

// faulty is a way to have a call of the room's code fail that is for no input.
type faulty struct {
	call string
	set  func(s *script) // has the call fail
	do   func(st *stage) // brings the call about, in each copy
}

var faultyCalls = map[string]faulty{
	"leave after the grace": {"Leave",
		func(s *script) {
			s.leave = func(_ rooms.Room, m rooms.Member, _ rooms.Reason) {
				if m.ID() == 1 {
					panic("boom")
				}
			}
		},
		func(st *stage) { st.sleep(time.Minute) }},
	"timer": {"Timer",
		func(s *script) { s.timer = func(_ rooms.Room, name string) { panic(name) } },
		func(st *stage) { st.sleep(time.Minute) }},
	"sync of one who comes back": {"Sync",
		func(s *script) {
			s.sync = func(rooms.Room, rooms.Member) {
				if n := len(s.calls); n > 1 && strings.HasPrefix(s.calls[n-2], "back:") {
					panic("boom")
				}
			}
		},
		func(st *stage) { st.attach(st.a, 1, 2, peer.WhyResume, wire.Position{}) }},
	"back": {"Back",
		func(s *script) { s.back = func(rooms.Room, rooms.Member) { panic("boom") } },
		func(st *stage) { st.attach(st.a, 1, 2, peer.WhyResume, wire.Position{}) }},
}

// TestCallsThatFailAreLeftOut fails on a call, restores the room and does the same
// again, with checkpoints and with a journal.
func TestCallsThatFailAreLeftOut(t *testing.T) {
	for name, f := range faultyCalls {
		for how, durability := range map[string]rooms.Durability{"checkpoints": rooms.Checkpoint(time.Second), "journal": rooms.Journal()} {
			t.Run(name+" with "+how, func(t *testing.T) {
				s := &script{}
				st := open(t, s, func(c *Config) { c.Kind.Durability, c.Kind.Grace = durability, 10*time.Second })
				st.joins(st.a, 1, 2)
				if name == "timer" {
					st.API().SetTimer("round", 5*time.Second)
				}
				st.Detach(st.now, st.a, peer.Who{Member: 1, Generation: 1})
				body := st.saves()
				f.set(s)
				f.do(st)
				p, ok := st.Calls().Poisoned()
				if st.Failure() == nil || !ok || p.Call() != f.call {
					t.Fatalf("the room failed with %v in %q %v", st.Failure(), p.Call(), ok)
				}
				var said strings.Builder
				for range 2 { // the second copy has it from the first one's checkpoint
					next := &script{}
					f.set(next)
					st = st.again(body, next, func(c *Config) { c.Poisoned, c.Log = []poison.ID{p}, logTo(&said) })
					st.now = st.now.Add(time.Second)
					body = st.saves()
					f.do(st)
					if err := st.Failure(); err != nil {
						t.Fatalf("it fails again: %v", err)
					}
					st.input(st.a, 2, 1, 1, "x")
					p = poison.ID{Member: 99}
				}
				if !strings.Contains(said.String(), "call="+f.call) || name == "timer" && !strings.Contains(said.String(), "name=round") {
					t.Errorf("the log does not name the call:\n%s", said.String())
				}
			})
		}
	}
}

// reconnect makes a member drop and come back.
func (st *stage) reconnect(id wire.MemberID) {
	gen := st.members.Get(id).Gen
	st.Detach(st.now, st.a, peer.Who{Handle: st.a.handle, Member: id, Generation: gen})
	st.attach(st.a, id, gen, peer.WhyResume, wire.Position{})
}

// TestCallsThatKeepFailing skips a member's Back permanently when it has failed twice, and all calls of Back when enough
// have failed. Each replay skips the same calls as the room did, whether or not a checkpoint was made in between.
func TestCallsThatKeepFailing(t *testing.T) {
	all := func(int) bool { return true }
	for name, tc := range map[string]struct {
		member func(n int) wire.MemberID
		panics func(n int) bool
		fails  int
	}{
		"one member":   {func(int) wire.MemberID { return 1 }, all, 2},
		"many members": {func(n int) wire.MemberID { return wire.MemberID(n) }, all, maxSkippedCalls + 1},
		"at times":     {func(int) wire.MemberID { return 1 }, func(n int) bool { return n%3 == 1 }, 2},
	} {
		for _, checkpoints := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, checkpoints %t", name, checkpoints), func(t *testing.T) {
				s := &script{}
				s.input = func(rooms.Room, rooms.Member, []byte) { s.book.Map = map[string]int{"n": s.book.Map["n"] + 1} }
				s.back = func(r rooms.Room, m rooms.Member) {
					if m.ID() != 10 && tc.panics(s.book.Map["n"]) {
						panic("boom")
					}
					r.All().Send([]byte("back")) // a replay that skips it diverges
				}
				j := openJournaled(t, s, nil)
				j.joins(j.a, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10)
				fails := 0
				for n := 1; n <= 9; n++ {
					j.reconnect(10)
					j.input(j.a, 10, j.members.Get(10).Gen, wire.Input(n), "")
					if j.reconnect(tc.member(n)); j.Failure() == nil {
						continue
					}
					fails++
					j.keep()
					j.restart()
					if checkpoints {
						j.checkpoint()
					}
				}
				if fails != tc.fails {
					t.Errorf("it came to rest after %d failures, want %d", fails, tc.fails)
				}
				j.keep()
				j.replayed(true)
			})
		}
	}
}

func logTo(b *strings.Builder) *slog.Logger { return slog.New(slog.NewTextHandler(b, nil)) }

// TestReplaysLeaveCallsOut fails on a call of a journaled room. The copies after it
// replay all from the room's beginning.
func TestReplaysLeaveCallsOut(t *testing.T) {
	for name, f := range faultyCalls {
		t.Run(name, func(t *testing.T) {
			s := &script{}
			f.set(s)
			st := open(t, s, func(c *Config) { c.Kind.Durability, c.Kind.Grace = rooms.Journal(), 10*time.Second })
			body, cut, err := st.Encoder().Encode()
			if err != nil {
				t.Fatal(err)
			}
			var entries [][]byte
			keep := func() {
				_, more := st.Entries()
				entries = append(entries, more...)
			}
			keep()
			entries = nil // the checkpoint has them
			st.joins(st.a, 1, 2)
			st.API().SetTimer("round", 5*time.Second)
			st.Detach(st.now, st.a, peer.Who{Member: 1, Generation: 1})
			f.do(st)
			keep()
			p, ok := st.Calls().Poisoned()
			if st.Failure() == nil || p.Call() != f.call {
				t.Fatalf("the room failed with %v in %q %v", st.Failure(), p.Call(), ok)
			}
			for range 2 {
				next := &script{}
				f.set(next)
				st = st.again(body, next, func(c *Config) { c.Poisoned, c.Journal, c.JournalBase = []poison.ID{p}, entries, cut.Journal() })
				if why := st.Recovery().Diverged(); why != "" || st.members.Get(2) == nil {
					t.Fatalf("the replay went another way: %s", why)
				}
				keep()
			}
		})
	}
}

// journaled is a stage with all that its rooms have recorded.
type journaled struct {
	*stage
	body    []byte // the checkpoint before entries
	base    uint64
	entries [][]byte
	known   []poison.ID
}

// openJournaled opens a journaled room of the build "v1", with a first checkpoint.
func openJournaled(t *testing.T, s *script, change func(*Config)) *journaled {
	j := &journaled{stage: open(t, s, func(c *Config) {
		if c.Kind.Durability, c.Build = rooms.Journal(), "v1"; change != nil {
			change(c)
		}
	})}
	j.checkpoint()
	return j
}

// restart replaces a room that has failed, as a host does.
func (j *journaled) restart() {
	j.t.Helper()
	p, ok := j.Calls().Poisoned()
	if !ok || !j.Calls().Settles(p) {
		j.t.Fatalf("the failure in %q would count toward a quarantine", p.Call())
	}
	j.known = append(j.known, p)
	j.stage, _ = j.replayed(false)
	j.keep() // its first step
}

func (j *journaled) keep() {
	_, more := j.Entries()
	j.entries = append(j.entries, more...)
	j.Appended(j.now, j.Commit().LastEntry())
}

func (j *journaled) checkpoint() {
	j.t.Helper()
	j.keep()
	body, cut, err := j.Encoder().Encode()
	if err != nil {
		j.t.Fatal(err)
	}
	j.Entries() // the checkpoint covers its result
	j.body, j.base, j.entries = body, cut.Journal(), nil
	j.Saved(j.now, cut)
}

// replayed returns a room that did all again, and what it comes to.
func (j *journaled) replayed(offline bool) (next *stage, sum uint64) {
	j.t.Helper()
	j.s.book.Text, j.s.book.Map = "", nil
	next = j.again(j.body, j.s, func(c *Config) {
		c.Kind, c.Time = j.cfg.Kind, j.now
		c.Journal, c.JournalBase, c.Poisoned, c.Offline = j.entries, j.base, j.known, offline
	})
	if why := next.Recovery().Diverged(); why != "" || next.Failure() != nil {
		j.t.Fatalf("the replay went another way: %s (%v)", why, next.Failure())
	}
	next.env.Clock.Set(j.now, j.now)
	state, err := next.calls.Game.Encode()
	if err != nil {
		j.t.Fatal(err)
	}
	random, _ := next.env.Source.MarshalBinary()
	return next, xxhash.Sum64(append(state.Bytes(), random...))
}

// TestLostCallsDoNotSettle fails on ever new occasions, because the store never gets what led to them.
func TestLostCallsDoNotSettle(t *testing.T) {
	s := &script{timer: func(rooms.Room, string) { panic("boom") }}
	var known []poison.ID
	for fails := range maxSkippedCalls + 1 {
		st := open(t, s, func(c *Config) { c.Kind.Durability, c.Poisoned = rooms.Journal(), known })
		st.API().SetTimer("round", time.Duration(fails+1)*time.Second)
		st.sleep(10 * time.Second)
		p, _ := st.Calls().Poisoned()
		if st.Failure() == nil || st.Calls().Settles(p) != (fails < maxSkippedCalls) {
			t.Fatalf("failure %d is %v, and settles: %t", fails, st.Failure(), st.Calls().Settles(p))
		}
		known = append(known, p)
	}
}

// A journaled room that skips Back for everybody calls it again under another build, and again comes to rest if that fails too.
func TestAnotherBuildGetsANewChanceWithAJournal(t *testing.T) {
	for _, checkpoints := range []bool{false, true} {
		broken, calls := true, 0
		j := openJournaled(t, &script{back: func(r rooms.Room, _ rooms.Member) {
			if calls++; broken {
				panic("boom")
			}
			r.All().Send([]byte("back"))
		}}, nil)
		j.joins(j.a, 1, 2, 3, 4, 5, 6, 7, 8)
		for i, c := range []struct {
			build string
			calls int
		}{{"v1", maxSkippedCalls + 1}, {"v1", 0}, {"v2", 1}, {"v2", 0}, {"fixed", 8}, {"fixed", 8}} {
			if j.keep(); checkpoints {
				j.checkpoint()
			}
			j.cfg.Build, broken = c.build, c.build != "fixed"
			j.stage, _ = j.replayed(false)
			j.keep()
			calls = 0
			for id := range wire.MemberID(8) {
				if j.reconnect(id + 1); j.Failure() != nil {
					j.keep()
					j.restart()
				}
			}
			if calls != c.calls {
				t.Errorf("checkpoints %t: start %d, of build %s, has called Back %d times, want %d", checkpoints, i, c.build, calls, c.calls)
			}
		}
	}
}

// A build with a failure of its own does not inherit those of the build that was rolled back.
func TestRollbackKeepsOnlyItsOwnFailures(t *testing.T) {
	forDurabilities(t, func(t *testing.T, d rooms.Durability) {
		measure, stop := poison.OfCall(poison.Measure, 0, "", 0), poison.OfCall(poison.Stop, 0, "", 0)
		j := openJournaled(t, &script{}, func(c *Config) { c.Kind.Durability = d })
		j.known = []poison.ID{measure, measure.FailedIn("v1"), stop, stop.FailedIn("v2")}
		if st, _ := j.replayed(false); !st.calls.Poison.Skips(measure) || st.calls.Poison.Skips(stop) {
			t.Errorf("skips Measure: %t, and Stop: %t", st.calls.Poison.Skips(measure), st.calls.Poison.Skips(stop))
		}
	})
}
