package engine

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/callstats"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/ops/judge"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/wire"
)

// bouncer is a kind whose Admit does what the user's name says.
type bouncer struct {
	t               *testing.T
	host            *node
	link            *pipe
	joined, stopped atomic.Int32
	release         chan struct{} // ends the calls that ignore their context
}

type bouncerRoom struct {
	messenger
	b *bouncer
}

func (g *bouncerRoom) Join(rooms.Room, rooms.Member, []byte) error {
	g.b.joined.Add(1)
	return nil
}

func (b *bouncer) admit(ctx context.Context, a rooms.Applicant) ([]byte, error) {
	switch verb, rest, _ := strings.Cut(a.User, " "); verb {
	case "panic":
		panic("in Admit")
	case "exit":
		runtime.Goexit()
	case "refuse":
		return nil, rooms.Refuse("no")
	case "deaf":
		<-b.release
	case "ask":
		to, msg, _ := strings.Cut(rest, " ")
		var reply []byte
		if err := a.Lookup(context.Background(), to, []byte(msg), &reply); ctx.Err() != nil {
			return nil, err
		} else if err != nil {
			return nil, rooms.Refuse(err.Error())
		}
		return reply, nil
	case "wait":
		d, _ := time.ParseDuration(rest)
		select {
		case <-time.After(d):
		case <-ctx.Done():
			b.stopped.Add(1)
			return nil, ctx.Err()
		}
	}
	return nil, nil
}

const bouncerDoor = "bouncer/a"

func forBouncers(t *testing.T, change func(*rooms.Kind), test func(*testing.T, *bouncer)) {
	for name, d := range map[string]rooms.Durability{"none": rooms.None(), "checkpoint": rooms.Checkpoint(time.Second), "journal": rooms.Journal()} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := &bouncer{t: t, release: make(chan struct{})}
				defer close(b.release)
				k := rooms.Kind{Name: "bouncer", New: func() rooms.Handler { return &bouncerRoom{b: b} }, Durability: d, CreatedBy: rooms.Clients}
				k.Routes = append(slices.Clone(messengerRoutes), rooms.OnAdmit(b.admit, func(h rooms.Handler, r rooms.Room, m rooms.Member, data, _ []byte) error {
					if h, ok := h.(*bouncerRoom); ok {
						return h.Join(r, m, data)
					}
					return nil
				}))
				if change != nil {
					change(&k)
				}
				v := newView(newMemStore())
				var host atomic.Pointer[Host]
				cfg := testConfig(v, "a#1", []rooms.Kind{k})
				cfg.Locate = func(ctx context.Context, q directory.Request) (directory.Location, error) {
					return host.Load().Activate(ctx, q.Room, q.Mode, q.After)
				}
				b.host = startWith(t, v, cfg)
				host.Store(b.host.Host)
				b.link = newPipe(b.host.Host)
				activatePublic(t, b.host.Host, bouncerDoor)
				test(t, b)
			})
		})
	}
}

// apply sends a join, and returns once all goroutines are idle.
func (b *bouncer) apply(id wire.MemberID, user string) {
	b.link.send(peer.KindAttach, peer.Attach{Handle: 1, Member: id, Generation: 1, Room: bouncerDoor, User: user}.Append(nil))
	synctest.Wait()
}

// want checks the responses to a member's joins, after a time for the store.
func (b *bouncer) want(id wire.MemberID, want string) {
	b.t.Helper()
	time.Sleep(200 * time.Millisecond)
	var got []string
	for _, h := range b.link.list() {
		if h.who.Member == id && h.kind == peer.KindAttached {
			got = append(got, "attached")
		} else if h.who.Member == id && h.kind == peer.KindRefused {
			got = append(got, fmt.Sprint(h.code, ": ", h.text))
		}
	}
	if all := strings.Join(got, "; "); !strings.HasPrefix(all, want) || want == "" && all != "" || len(got) > 1+strings.Count(want, ";") {
		b.t.Errorf("member %d got %q, want %q", id, all, want)
	}
}

func TestAdmitFailsOnlyItsOwnPlayer(t *testing.T) {
	forBouncers(t, func(k *rooms.Kind) { k.EmptyAfter = time.Millisecond }, func(t *testing.T, b *bouncer) {
		for i, user := range []string{"wait 1h", "deaf", "wait 3s", "panic", "exit", "refuse"} {
			b.apply(wire.MemberID(i+1), user)
		}
		b.want(4, "refused: the room rejected the join")
		b.want(5, "refused: the room rejected the join")
		b.want(6, "refused: no")
		b.apply(7, "quick") // the room is neither deleted nor unloaded while others wait
		b.want(7, "attached")
		b.want(3, "")
		time.Sleep(admit.Timeout)
		b.want(1, "unavailable")
		b.want(2, "unavailable")
		if b.want(3, "attached"); b.joined.Load() != 2 {
			t.Errorf("Join was called %d times", b.joined.Load())
		}
		if got := judge.NewTable(b.host.Calls.Counts())[callstats.Topic{Kind: "bouncer", Event: callstats.Errors, Of: "admit"}]; got.Others != 3 || got.Events != 4 {
			t.Errorf("counted %+v", got)
		}
	})
}

func TestRoomThatAdmitRejectsIsNotKept(t *testing.T) {
	forBouncers(t, nil, func(t *testing.T, b *bouncer) {
		b.apply(1, "refuse")
		if b.want(1, "refused: no"); len(b.host.admin().List()) > 0 {
			t.Errorf("rooms %+v are left", b.host.admin().List())
		}
	})
}

func TestSeatsAreCheckedAgainAfterAdmit(t *testing.T) {
	forBouncers(t, func(k *rooms.Kind) { k.MaxMembers = 1 }, func(t *testing.T, b *bouncer) {
		b.apply(1, "wait 2s")
		_, err := b.host.Reserve(t.Context(), directory.Reservation{Room: bouncerDoor, Member: 9})
		if e := wire.CodeOf(err); e == nil || e.Code != wire.CodeRoomFull {
			t.Errorf("matchmaking asks for the awaited seat: %v", err)
		}
		b.apply(2, "quick")
		b.want(2, "attached")
		time.Sleep(2 * time.Second)
		b.want(1, "room_full")
	})
}

func TestInterruptedJoinCancelsAdmit(t *testing.T) {
	who := peer.Who{Handle: 1, Member: 1, Generation: 1}
	for name, tt := range map[string]struct {
		interrupt func(*bouncer)
		want      string
		joins     int32
	}{
		"client leaves": {func(b *bouncer) { b.link.send(peer.KindDetach, peer.AppendDetach(nil, who)) }, "busy", 0},
		"link breaks":   {func(b *bouncer) { b.host.gateways.linkDown(b.link) }, "", 0},
		"join repeated": {func(b *bouncer) { b.apply(1, "quick") }, "busy: the join was interrupted; attached", 1},
		"host stops":    {func(b *bouncer) { b.host.stop() }, "", 0},
		"room closes": {func(b *bouncer) {
			if err := b.host.admin().CloseWithoutCopy(b.t.Context(), because(bouncerDoor, "over")); err != nil {
				b.t.Error(err)
			}
		}, "closing", 0},
	} {
		t.Run(name, func(t *testing.T) {
			forBouncers(t, nil, func(t *testing.T, b *bouncer) {
				b.apply(1, "wait 3s")
				tt.interrupt(b)
				time.Sleep(4 * time.Second)
				switch {
				case tt.want != "closing":
					b.want(1, tt.want)
				case b.host.kinds["bouncer"].Durability == rooms.None():
					b.want(1, "room_closed: over")
				default:
					b.want(1, "busy: the room is closing")
				}
				if name == "host stops" {
					b.link.wait(t, "the end of the instance", func(h heard) bool { return h.kind == peer.KindGone })
				}
				if b.stopped.Load() != 1 || b.joined.Load() != tt.joins {
					t.Errorf("%d calls were canceled, and Join was called %d times", b.stopped.Load(), b.joined.Load())
				}
			})
		})
	}
}

func TestWaitingJoinsAreLimited(t *testing.T) {
	const perRoom = 1024
	forBouncers(t, func(k *rooms.Kind) { k.MaxMembers = 2 * perRoom }, func(t *testing.T, b *bouncer) {
		for id := range wire.MemberID(perRoom + 1) {
			b.link.send(peer.KindAttach, peer.Attach{Handle: 1, Member: id + 1, Generation: 1, Room: bouncerDoor, User: "wait 1s"}.Append(nil))
		}
		b.want(perRoom+1, "busy: too many players are waiting")
		time.Sleep(time.Second)
		if b.want(perRoom, "attached"); b.joined.Load() != perRoom {
			t.Errorf("Join was called %d times", b.joined.Load())
		}
		calls := b.host.gateways.admitter.running["bouncer"]
		for range maxAdmitCalls {
			calls <- struct{}{}
		}
		b.apply(perRoom+2, "quick")
		b.want(perRoom+2, "unavailable")
	})
}

func TestLookupFromAdmit(t *testing.T) {
	forBouncers(t, func(k *rooms.Kind) { k.EmptyAfter = time.Second }, func(t *testing.T, b *bouncer) {
		durable := b.host.kinds["bouncer"].Durability != rooms.None()
		b.apply(1, "ask bouncer/a itself")
		b.want(1, "attached")
		b.apply(2, "ask bouncer/missing hello")
		b.want(2, "refused: look up bouncer/missing: no such room")
		createForBackend(t, b.host.Host, "bouncer/b")
		if !durable {
			return
		}
		time.Sleep(time.Minute) // it is unloaded
		b.apply(3, "ask bouncer/b hello")
		b.want(3, "attached")
		b.apply(4, "ask bouncer/b panic")
		time.Sleep(time.Second)
		b.want(4, "refused: look up bouncer/b: the room's handler failed on this message")

		time.Sleep(time.Minute)
		b.host.store.fail(errors.New("down"))
		time.Sleep(5 * time.Second)
		b.apply(5, "ask bouncer/missing hello")
		time.Sleep(admit.Timeout)
		b.host.store.fail(nil)
		time.Sleep(5 * time.Second)
		for _, h := range b.link.list() {
			if h.who.Member == 5 && strings.Contains(h.text, "no such room") {
				t.Error("an outage was taken for a missing room")
			}
		}
	})
}

func TestLookupWaitsOnlyForWhatItReads(t *testing.T) {
	const appendTime = 100 * time.Millisecond
	forBouncers(t, nil, func(t *testing.T, b *bouncer) {
		b.apply(1, "quick")
		b.want(1, "attached")
		b.host.store.onWrite(func() error {
			time.Sleep(appendTime)
			return nil
		})
		lookUp := func(id wire.MemberID) time.Duration {
			before := b.joined.Load()
			b.apply(id, "ask bouncer/a hello")
			return timeUntil(func() bool { return b.joined.Load() > before })
		}
		if took := lookUp(2); took > 0 {
			t.Errorf("a lookup in a stored room took %v", took)
		}
		time.Sleep(time.Second)
		b.apply(3, "quick")
		if took := lookUp(4); b.host.kinds["bouncer"].Durability.Journaled() && took < appendTime {
			t.Errorf("a lookup was answered after %v, before the join that it may have seen was stored", took)
		}
		time.Sleep(time.Second)
	})
}

type tickingBouncerRoom struct{ messenger }

func (*tickingBouncerRoom) Tick(rooms.Room, time.Duration) {}

func TestLookupWaitsForTheStoreAfterTicksOrWithoutALease(t *testing.T) {
	for _, ticks := range []bool{false, true} {
		change := func(k *rooms.Kind) {
			if ticks {
				k.New = func() rooms.Handler { return new(tickingBouncerRoom) }
			}
		}
		forBouncers(t, change, func(t *testing.T, b *bouncer) {
			b.apply(1, "quick")
			time.Sleep(time.Minute)
			b.host.store.fail(errDown)
			defer b.host.store.fail(nil)
			if !ticks {
				time.Sleep(10 * time.Second)
			}
			l := admit.Lookup{From: bouncerDoor, To: bouncerDoor, Data: []byte("hello")}
			err := b.host.table.find(bouncerDoor).give(t.Context(), &roomCommand{work: &lookupCommand{Lookup: l}})
			if waits := errors.Is(err, ErrWaitsForStore); waits != b.host.kinds["bouncer"].Durability.Journaled() {
				t.Errorf("with ticks %t: got %v", ticks, err)
			}
		})
	}
}
