package actor

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/membership"
	"github.com/limpet-games/limpet/wire"
)

func TestJoinComesBeforeItsOutput(t *testing.T) {
	s := &script{}
	s.join = func(r rooms.Room, m rooms.Member, _ []byte) error {
		r.All().Send([]byte("hello"))
		m.Latest(4, []byte("you"))
		r.AllBut(m).Ephemeral([]byte("not you"))
		return nil
	}
	s.sync = func(r rooms.Room, m rooms.Member) { m.Send([]byte("full")) }
	st := open(t, s, nil)
	st.attach(st.a, 1, 1, peer.WhyJoin, wire.Position{})
	st.want(st.a, "joined:1.1@0#0(0,0)[0..0] all=1:hello all=key4:you all=2:full")
	st.attach(st.a, 2, 1, peer.WhyJoin, wire.Position{})
	st.want(st.a, "all=3:hello all=~not you joined:2.1@2#0(0,0)[0..0] only+2=3:hello only+2=key4:you only+2=4:full")
	st.called("join:1:d sync:1 join:2:d sync:2")
}

func TestRefusals(t *testing.T) {
	s := &script{}
	s.join = func(r rooms.Room, m rooms.Member, data []byte) error {
		switch m.ID() {
		case 101:
			return rooms.Refuse("too late")
		case 102:
			return errors.New("database password is hunter2")
		case 103:
			r.Kick(m, "no")
		}
		return nil
	}
	st := open(t, s, func(c *Config) { c.Kind.MaxMembers = 2 })
	st.joins(st.a, 1)
	for _, tc := range []struct {
		name   string
		change func(*peer.Attach)
		want   string
	}{
		{"handler refuses", func(a *peer.Attach) { a.Member = 101 }, "refused:101.1:refused:too late"},
		{"handler fails", func(a *peer.Attach) { a.Member = 102 }, "refused:102.1:refused:the room rejected the join"},
		{"handler kicks", func(a *peer.Attach) { a.Member = 103 }, "refused:103.1:kicked:no"},
		{"member 0", func(a *peer.Attach) { a.Member = 0 }, "refused:0.1:bad_request:attach is out of range"},
		{"unknown reason", func(a *peer.Attach) { a.Why = 9 }, "refused:50.1:bad_request:attach is out of range"},
		{"generation", func(a *peer.Attach) { a.Generation = 1<<32 - 1 }, "refused:50.4294967295:bad_request:attach is out of range"},
		{"incarnation", func(a *peer.Attach) { a.Why = peer.WhyResume; a.Incarnation = 2 }, "refused:50.1:ended:the room has ended"},
		{"newer epoch", func(a *peer.Attach) { a.Why = peer.WhyResume; a.Incarnation = 3; a.At.Epoch = 6 }, "refused:50.1:none:the room has a newer owner"},
		{"unknown in this epoch", func(a *peer.Attach) { a.Why = peer.WhyResume; a.Incarnation = 3; a.At.Epoch = 5 }, "refused:50.1:grace_over:the membership has ended"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			a := peer.Attach{Handle: 1, Member: 50, Generation: 1}
			tc.change(&a)
			st.Attach(st.now, st.a, a)
			st.want(st.a, tc.want)
			if st.Roster().Len() != 1 || len(st.a.took()) > 0 {
				t.Errorf("%d members", st.Roster().Len())
			}
		})
	}
	st.joins(st.a, 2)
	st.attach(st.a, 3, 1, peer.WhyJoin, wire.Position{})
	st.want(st.a, "refused:3.1:room_full:no open seat")
	st.API().SetLocked(true)
	st.attach(st.a, 3, 1, peer.WhyJoin, wire.Position{})
	st.want(st.a, "refused:3.1:room_locked:the room is locked")
	// It had its seat before the room was restored, locked and filled.
	st.attach(st.a, 4, 6, peer.WhyReattach, wire.Position{Epoch: 4, Seq: 9})
	st.want(st.a, "rewound:4.6@0#0(0,0)[0..0]")
}

func TestJoinIsIdempotent(t *testing.T) {
	s := &script{}
	st := open(t, s, nil)
	st.joins(st.a, 1)
	st.API().All().Send([]byte("x"))
	st.want(st.a, "all=1:x")
	st.attach(st.b, 1, 1, peer.WhyJoin, wire.Position{})
	st.want(st.a, "left:1.1:replaced:"+peer.ReplacedByItself)
	st.members.Out.ResendMissed()
	st.want(st.b, "joined:1.1@0#0(0,0)[0..0] all=1:x")
	st.called("")
	if st.Roster().Len() != 1 || st.Roster().Connected() != 1 {
		t.Errorf("%d members, %d connected", st.Roster().Len(), st.Roster().Connected())
	}
}

func TestRetriedJoinGetsWhatTheFirstWasSent(t *testing.T) {
	for name, c := range map[string]struct {
		window int
		sync   func(rooms.Room, rooms.Member)
		want   string
	}{
		"reliable Sync": {8, func(_ rooms.Room, m rooms.Member) { m.Send([]byte("full")) }, "joined:1.1@0#0(0,0)[0..0] all=1:hi all=2:full"},
		"lossy Sync":    {8, func(_ rooms.Room, m rooms.Member) { m.Latest(4, []byte("full")) }, "joined:1.1@0#0(0,0)[0..0] all=1:hi all=key4:full"},
		"gap":           {1, func(_ rooms.Room, m rooms.Member) { m.Send([]byte("full")) }, "joined:1.1@2#2(0,0)[1..2] all=3:full"},
	} {
		t.Run(name, func(t *testing.T) {
			s := &script{sync: c.sync, join: func(_ rooms.Room, m rooms.Member, _ []byte) error { m.Send([]byte("hi")); return nil }}
			st := open(t, s, func(cfg *Config) { cfg.Kind.ResumeMessages = c.window })
			st.joins(st.a, 1)
			st.attach(st.b, 1, 1, peer.WhyJoin, wire.Position{})
			st.members.Out.ResendMissed()
			st.want(st.b, c.want)
		})
	}
}

func TestRetriedJoinOnAnotherHostRepeatsOnlyLossySync(t *testing.T) {
	for name, c := range map[string]struct {
		durability rooms.Durability
		crash      bool
	}{
		"migration":           {rooms.Checkpoint(time.Second), false},
		"journaled migration": {rooms.Journal(), false},
		"journaled failover":  {rooms.Journal(), true},
	} {
		for lossy, want := range map[bool]int{false: 1, true: 2} {
			t.Run(fmt.Sprintf("%s, lossy=%t", name, lossy), func(t *testing.T) {
				syncs := 0
				s := &script{sync: func(_ rooms.Room, m rooms.Member) {
					m.Send([]byte("full"))
					if m.ID() != 1 {
						return
					}
					if syncs++; lossy {
						m.Latest(4, []byte("position"))
					}
				}}
				st := open(t, s, func(cfg *Config) { cfg.Kind.Durability = c.durability })
				st.joins(st.a, 1)
				if c.crash {
					st = st.follows(s, nil)
				} else {
					st = st.moves(s)
				}
				if lossy {
					st.joins(st.a, 2) // its reliable Sync says nothing about member 1's
				}
				st.attach(st.b, 1, 1, peer.WhyJoin, wire.Position{})
				if syncs != want {
					t.Errorf("Sync was called %d times, want %d", syncs, want)
				}
			})
		}
	}
}

func TestResume(t *testing.T) {
	s := &script{}
	st := open(t, s, func(c *Config) { c.Kind.ResumeMessages = 4 })
	st.joins(st.a, 1, 2)
	w := peer.Who{Handle: 1, Member: 1, Generation: 1}
	st.Detach(st.now, st.a, w)
	st.called("dropped:1")
	one, two := st.API().Member(1), st.API().Member(2)
	st.API().All().Send([]byte("p"))
	st.API().Only(two).Send([]byte("q"))
	st.API().Only(one).Send([]byte("r"))
	st.API().AllBut(one).Send([]byte("s"))
	st.a.took()

	st.attach(st.b, 1, 1, peer.WhyResume, wire.Position{Epoch: 5})
	st.want(st.b, "resumed:1.2@0#0(0,0)[0..0] all=1:p all=3:r")
	st.called("back:1")

	st.attach(st.a, 1, 2, peer.WhyResume, wire.Position{Epoch: 5, Seq: 1})
	st.want(st.b, "left:1.2:replaced:"+peer.ReplacedByItself)
	st.want(st.a, "resumed:1.3@1#1(0,0)[0..0] only+1=3:r")
	st.called("")

	st.API().All().Send([]byte("t"))
	st.a.took()
	st.attach(st.b, 1, 3, peer.WhyResume, wire.Position{Epoch: 5})
	st.want(st.b, "gap:1.4@5#3(0,0)[1..5]")
	st.called("sync:1")
	st.attach(st.b, 1, 4, peer.WhyResume, wire.Position{Epoch: 5, Seq: 99})
	st.want(st.b, "left:1.4:replaced:"+peer.ReplacedByItself+" gap:1.5@5#3(0,0)[0..0]")
}

// A client that read too slowly gets full state for what it missed, although the
// room still has all of it, and where it may have missed what is latest only.
func TestBehind(t *testing.T) {
	st := open(t, &script{}, nil)
	st.joins(st.a, 1, 2)
	one := st.API().Member(1)
	st.API().Only(one).Send([]byte("p"))
	st.a.took()
	st.attach(st.a, 1, 1, peer.WhyBehind, wire.Position{Epoch: 5, Seq: 1})
	st.want(st.a, "gap:1.1@1#1(0,0)[0..0]")
	st.called("sync:1")
	st.API().All().Send([]byte("q"))
	st.API().Only(one).Send([]byte("r"))
	st.a.took()
	st.attach(st.a, 1, 1, peer.WhyBehind, wire.Position{Epoch: 5, Seq: 1})
	st.want(st.a, "gap:1.1@3#3(0,0)[2..3]")
	st.called("sync:1")
}

func TestGenerations(t *testing.T) {
	replaced := "refused:1.%:replaced:a newer connection holds the membership"
	for _, tc := range []struct {
		name   string
		why    peer.Why
		gen    wire.Generation
		proved bool // the client was heard as generation 5
		want   string
	}{
		{"its own token", peer.WhyResume, 5, true, "resumed:1.6"},
		{"the one before", peer.WhyResume, 4, true, "resumed:1.6"},
		{"an old one", peer.WhyResume, 3, true, replaced},
		{"an old one, its answers lost", peer.WhyResume, 1, false, "resumed:1.6"},
		{"a newer one than the record", peer.WhyResume, 9, true, "resumed:1.10"},
		{"reattach", peer.WhyReattach, 5, true, "resumed:1.5"},
		{"reattach of a newer one", peer.WhyReattach, 7, true, "resumed:1.7"},
		{"reattach of an old one", peer.WhyReattach, 4, true, replaced},
	} {
		t.Run(tc.name, func(t *testing.T) {
			st := open(t, &script{}, nil)
			st.joins(st.a, 1)
			for range 4 {
				st.attach(st.a, 1, 1, peer.WhyResume, wire.Position{Epoch: 5})
			}
			if tc.proved {
				st.input(st.a, 1, 5, 1, "x")
			}
			st.attach(st.b, 1, tc.gen, tc.why, wire.Position{Epoch: 5})
			got := st.b.took()
			if len(got) < len(tc.want) || tc.want != replaced && got[:len(tc.want)] != tc.want {
				t.Errorf("got %s, want %s", got, tc.want)
			}
			if refused := got[:7] == "refused"; refused != (tc.want == replaced) {
				t.Errorf("got %s, want %s", got, tc.want)
			}
		})
	}
}

// A page that was loaded again comes from nowhere: no restore has undone anything.
func TestComingFromNowhereIsAGap(t *testing.T) {
	st := open(t, &script{}, nil)
	st.joins(st.a, 1)
	st.API().All().Send([]byte("one"))
	st.attach(st.b, 1, 1, peer.WhyResume, wire.Position{})
	st.want(st.b, "gap:1.2@1#1(0,0)[0..0]")
}

func TestOtherInstanceNumbersAnew(t *testing.T) {
	st := open(t, &script{}, nil)
	st.joins(st.a, 1)
	st.input(st.a, 1, 1, 1, "x")
	_, cut, _ := st.Encoder().Encode()
	a := peer.Attach{Member: 1, Generation: 1, Why: peer.WhyResume, Incarnation: 3, At: wire.Position{Epoch: 5}}
	a.Instance[0] = 77
	st.Attach(st.now, st.b, a)
	st.want(st.b, "resumed:1.2@0#0(0,0)[0..0]")
	st.input(st.b, 1, 2, 1, "y")
	st.Saved(st.now, cut) // covers the other instance's input 1, not this one's
	st.sleep(time.Second)
	st.want(st.b, "acks:1(1,0)#0")
	st.called("input:1:x input:1:y")
}

func TestRestoredRoom(t *testing.T) {
	s := &script{}
	st := open(t, s, nil)
	st.joins(st.a, 1, 2)
	st.input(st.a, 1, 1, 1, "x")
	st.API().All().Send([]byte("kept"))
	body := st.saves()
	st.input(st.a, 1, 1, 2, "undone")
	st.API().All().Send([]byte("undone"))
	st.API().All().Send([]byte("undone"))
	st.now = st.now.Add(10 * time.Second)

	next := st.again(body, &script{}, func(c *Config) { c.Age = 10 * time.Second })
	if next.Roster().Len() != 2 || next.Roster().Connected() != 0 {
		t.Fatalf("%d members, %d connected", next.Roster().Len(), next.Roster().Connected())
	}
	next.attach(next.a, 1, 1, peer.WhyReattach, wire.Position{Epoch: 5, Seq: 3})
	next.want(next.a, "rewound:1.1@1#1(1,1)[2..3]")
	next.called("back:1 sync:1")
	next.attach(next.a, 9, 1, peer.WhyReattach, wire.Position{Epoch: 5, Seq: 3}) // joined after the checkpoint
	next.want(next.a, "rewound:9.1@1#0(0,0)[2..3]")
	next.called("join:9:d sync:9")
	next.sleep(30 * time.Second)
	next.called("leave:2:1")
	next.want(next.a, "acks:1(1,1)#1") // the first may have been lost with the host
	next.attach(next.a, 2, 1, peer.WhyResume, wire.Position{Epoch: 5, Seq: 3})
	next.want(next.a, "refused:2.1:grace_over:the membership has ended")
}

// A room that stopped in order, and was saved then, undoes nothing: its members
// get the full state, and are told what they missed.
func TestRestoredFromItsEndNobodyIsRewound(t *testing.T) {
	st := open(t, &script{}, nil)
	st.joins(st.a, 1, 2, 3)
	st.API().All().Send([]byte("one"))
	before := st.saves()
	st.API().All().Send([]byte("two"))
	st.Stop(st.now)
	next := st.again(st.saves(), &script{}, nil)
	next.attach(next.a, 1, 1, peer.WhyReattach, wire.Position{Epoch: 5, Seq: 2})
	next.want(next.a, "gap:1.1@2#2(0,0)[0..0]")
	next.attach(next.a, 2, 1, peer.WhyReattach, wire.Position{Epoch: 5, Seq: 1})
	next.want(next.a, "gap:2.1@2#2(0,0)[2..2]")
	next.attach(next.a, 3, 1, peer.WhyReattach, wire.Position{Epoch: 4, Seq: 1})
	next.want(next.a, "rewound:3.1@2#2(0,0)[0..0]")
	next = st.again(before, &script{}, nil)
	next.attach(next.a, 1, 1, peer.WhyReattach, wire.Position{Epoch: 5, Seq: 1})
	next.want(next.a, "rewound:1.1@1#1(0,0)[0..0]")
}

// A client sent a resume, lost that connection, and resumed with the same token over another. The first resume arrives
// last.
func TestLateResumeDoesNotEndItsOwnMembership(t *testing.T) {
	st := open(t, &script{}, nil)
	st.joins(st.a, 1)
	st.attach(st.b, 1, 1, peer.WhyResume, wire.Position{Epoch: 5})
	if got := st.a.took(); !strings.Contains(got, peer.ReplacedByItself) {
		t.Errorf("the holder of the latest token got %s, want it sent to resume", got)
	}
	st.b.took()
	st.attach(st.a, 1, 1, peer.WhyResume, wire.Position{Epoch: 5})
	if got := st.b.took(); !strings.Contains(got, peer.ReplacedByItself) {
		t.Errorf("the live connection got %s, want it sent to resume", got)
	}
	st.attach(st.b, 1, 2, peer.WhyResume, wire.Position{Epoch: 5})
	if got := st.b.took(); !strings.HasPrefix(got, "resumed:1.4") {
		t.Errorf("its resume got %s", got)
	}
}

// A client that missed the news of its replacement, or whose resume arrives after its page has reloaded, must not take
// the membership back: its inputs would be numbered for counters that are gone.
func TestReplacedClientCannotResume(t *testing.T) {
	st := open(t, &script{}, nil)
	st.joins(st.a, 1)
	st.input(st.a, 1, 1, 1, "x")
	otherTab := func(gen wire.Generation, instance byte) string {
		st.Attach(st.now, st.b, peer.Attach{
			Handle: st.b.handle, Member: 1, Generation: gen, Why: peer.WhyResume, Incarnation: st.cfg.Incarnation,
			Instance: wire.Instance{instance},
		})
		return st.b.took()
	}
	otherTab(1, 2)
	st.a.took()
	st.attach(st.a, 1, 1, peer.WhyResume, wire.Position{Epoch: 5})
	if got := st.a.took(); !strings.HasPrefix(got, "refused:") || !strings.Contains(got, ":replaced:") {
		t.Errorf("the replaced client got %s, want a refusal", got)
	}
	if got := otherTab(1, 3); strings.Contains(got, "refused:") {
		t.Errorf("a page that reloads before it has stored the new token got %s", got)
	}
}

// A second tab takes over with the previous token, but the response is lost. Its retry must succeed, or neither tab would
// hold the membership.
func TestTakeoverCanBeRetriedWithTheSameToken(t *testing.T) {
	st := open(t, &script{}, nil)
	st.joins(st.a, 1)
	st.attach(st.a, 1, 1, peer.WhyResume, wire.Position{Epoch: 5})
	st.input(st.a, 1, 2, 1, "x")
	for attempt := range 3 {
		st.Attach(st.now, st.b, peer.Attach{
			Handle: st.b.handle, Member: 1, Generation: 1, Why: peer.WhyResume, Incarnation: st.cfg.Incarnation,
			Instance: wire.Instance{2},
		})
		if got := st.b.took(); strings.Contains(got, "refused:") {
			t.Fatalf("attempt %d got %s", attempt, got)
		}
	}
}

// A restored room issues again the generations that its lost instance has issued. They must not let the replaced client
// return, whose durable inputs the room no longer counts.
func TestReplacedClientCannotResumeWithALostGeneration(t *testing.T) {
	for _, why := range []peer.Why{peer.WhyResume, peer.WhyBehind} {
		for _, gen := range []wire.Generation{2, 3, 2 + membership.LostGenerations, 3 + membership.LostGenerations} { // it may have skipped some too
			st := open(t, &script{}, nil)
			st.joins(st.a, 1)
			st.input(st.a, 1, 1, 1, "x")
			st = st.again(st.saves(), &script{}, nil)
			st.Attach(st.now, st.b, peer.Attach{
				Handle: st.b.handle, Member: 1, Generation: 1, Why: peer.WhyResume, Incarnation: st.cfg.Incarnation,
				Instance: wire.Instance{2},
			})
			st.b.took()
			st.attach(st.a, 1, gen, why, wire.Position{Epoch: 5})
			if got := st.a.took(); !strings.HasPrefix(got, "refused:") || !strings.Contains(got, ":replaced:") {
				t.Errorf("why %v, generation %d: the replaced client got %s, want a refusal", why, gen, got)
			}
			st.want(st.b, "")
		}
	}
}

// Nor must such a token pass as the new holder's previous one when another page presents it.
func TestTokenOfALostInstanceIsRefusedAfterATakeover(t *testing.T) {
	st := open(t, &script{}, nil)
	st.joins(st.a, 1)
	st = st.again(st.saves(), &script{}, nil)
	newTab := func(gen wire.Generation, instance byte) string {
		st.Attach(st.now, st.b, peer.Attach{
			Handle: st.b.handle, Member: 1, Generation: gen, Why: peer.WhyResume, Incarnation: st.cfg.Incarnation,
			Instance: wire.Instance{instance},
		})
		return st.b.took()
	}
	newTab(1, 2)
	newTab(st.members.Get(1).Gen, 3)
	if got := newTab(2, 4); !strings.HasPrefix(got, "refused:") {
		t.Errorf("a token that the lost instance has issued got %s, want a refusal", got)
	}
}

// The target would take a higher generation than it was offered for that of a later stay.
func TestTakeoverInTransitSkipsNoGenerations(t *testing.T) {
	st := open(t, &script{}, nil)
	st.joins(st.a, 1)
	st = st.again(st.saves(), &script{}, nil)
	if err := st.api.Transfer(match, []rooms.Member{st.members.Get(1)}); err != nil {
		t.Fatal(err)
	}
	st.Attach(st.now, st.b, peer.Attach{
		Handle: st.b.handle, Member: 1, Generation: 1, Why: peer.WhyResume, Incarnation: st.cfg.Incarnation, Instance: wire.Instance{2},
	})
	if m := st.members.Get(1); !m.InTransit() || m.Gen != 2 {
		t.Errorf("member has generation %d, and got %s", m.Gen, st.b.took())
	}
}
