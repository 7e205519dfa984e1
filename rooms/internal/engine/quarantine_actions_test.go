package engine

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/command"
	"github.com/limpet-games/limpet/rooms/internal/engine/quarantine"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

func wantPanics(t *testing.T, h *Host, want int64) {
	t.Helper()
	if got := h.Supervisor.Failures().Panics; got != want {
		t.Errorf("%d panics, want %d", got, want)
	}
}

// touchy panics in Leave, on inputs and commands that begin with "panic", and when member 666 joins.
type touchy struct{ clumsy }

func (g *touchy) Join(r rooms.Room, m rooms.Member, _ []byte) error {
	if m.ID() == 666 {
		_ = g.Input(r, m, []byte("panic"))
	}
	return nil
}

func (g *touchy) Command(r rooms.Room, data []byte) ([]byte, error) {
	_ = g.Input(r, nil, data)
	return nil, nil
}

func TestPanickingCommandsDoNotQuarantineTheirRoom(t *testing.T) {
	for _, k := range []rooms.Kind{tallyKind(), journaled(tallyKind()), fleetingKind()} {
		synctest.Test(t, func(t *testing.T) {
			k.New, k.EmptyAfter = func() rooms.Handler { return &touchy{} }, time.Hour
			k.Routes = []rooms.Route{rooms.OnJoin((*touchy).Join), rooms.OnInput((*touchy).Input), rooms.OnCommand((*touchy).Command)}
			h, id, sent := start(t, newMemStore(), "a#1", k), wire.RoomID(k.Name+"/one"), byte(0)
			joined(t, h, id)
			want := func(data string, code wire.Code) {
				t.Helper()
				time.Sleep(time.Second)
				sent++
				_, err := h.Commands.Send(t.Context(), id, command.Command{ID: wire.Instance{sent}, Data: []byte(data)})
				if (err == nil) != (code == wire.CodeNone) || (err != nil && wire.CodeOf(err).Code != code) {
					t.Errorf("%s in %s: %v, want %v", data, id, err, code)
				}
			}
			for i := range 14 {
				want("panic", wire.CodeInputFailed)
				want(fmt.Sprint("harmless ", i), wire.CodeNone)
			}
			wantPanics(t, h.Host, 14)
		})
	}
}

func TestRoomWithoutDurabilitySurvivesItsPlayers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fleetingKind()
		k.New = func() rooms.Handler { return &touchy{} }
		k.Routes = []rooms.Route{rooms.OnJoin((*touchy).Join), rooms.OnInput((*touchy).Input), rooms.OnCommand((*touchy).Command)}
		h := start(t, newMemStore(), "a#1", k)
		l, p, _ := joined(t, h, "fleeting/one")
		for n := range wire.Input(5) {
			l.forget()
			p.input(n+1, "panic")
			l.wait(t, "input failed", isTold(wire.TypeFailed))
		}
		other := newPipe(h.Host)
		if a := newPlayer(other, other.ear, "fleeting/one", 8, 666).attach(t, peer.WhyJoin, wire.Attach{}); a.code != wire.CodeInputFailed {
			t.Errorf("a join that panics: %v", a)
		}
		other = newPipe(h.Host)
		q := newPlayer(other, other.ear, "fleeting/one", 9, 200)
		q.attach(t, peer.WhyJoin, wire.Attach{})
		q.input(1, "kick") // Leave panics
		time.Sleep(time.Second)
		p.moves(6, 6)
		p.waitAck(t, 6, 6)
		if got := l.messages(7); !slices.Equal(got, []string{"move 6"}) {
			t.Errorf("messages: %q", got)
		}
		wantPanics(t, h.Host, 3)
	})
}

// Each hang may cost a host.
func TestSenderOfTwoHangsWaitsOnTheNextHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hold, mem := make(chan struct{}), newMemStore()
		h := start(t, mem, "a#1", holdingKind(hold))
		l, p, last := joined(t, h, "tally/one")
		for n := wire.Input(1); n <= 2; n++ {
			time.Sleep(2 * time.Second)
			p.input(n, fmt.Sprint("hold ", n))
			l.wait(t, "gone", isGone(7, wire.CodeNone))
			h.back(t, "tally/one", last.at.Epoch)
			l.forget()
			last = p.attach(t, peer.WhyReattach, last.at)
			p.input(n, "skipped")
			p.waitAck(t, n, n)
		}
		req, _ := h.Supervisor.quarantine.Note(snapshot.Claim{Room: "tally/one"}, time.Now())
		if f := quarantine.New("next"); f.LearnNote("tally/one", req.Note) != nil || f.CooldownsOf("tally/one") != nil {
			t.Error("another build gets no new chance")
		}
		close(hold)
		h.store.fail(errDown)
		h.stop()
		time.Sleep(10 * time.Second)
		b := start(t, mem, "b#1", holdingKind(hold))
		activate(t, b.Host, "tally/one", wire.ModeJoin, last.at.Epoch)
		l = newPipe(b.Host)
		guest := newPlayer(l, l.ear, "tally/one", 8, 200)
		guest.attach(t, peer.WhyJoin, wire.Attach{})
		guest.moves(1, 1)
		guest.waitAck(t, 1, 1)
		if got := l.messages(8); !slices.Contains(got, "move 1") {
			t.Errorf("a newcomer's input has no effect: %q", got)
		}
		l = newPipe(b.Host)
		p = newPlayer(l, l.ear, "tally/one", 7, 100)
		p.attach(t, peer.WhyReattach, last.at)
		p.input(3, "hold again")
		l.wait(t, "input failed", isTold(wire.TypeFailed))
	})
}

// verbose passes too much data to the API in one tick.
type verbose struct {
	tally
	t     *testing.T
	fired *atomic.Int32
}

func (g *verbose) Timer(rooms.Room, string) { g.fired.Add(1) }

func (g *verbose) Tick(r rooms.Room, _ time.Duration) {
	if len(g.state.Got) == 0 || g.state.Ticks > 0 {
		return
	}
	g.state.Ticks++
	text := strings.Repeat("long ", 40_000)
	data, m := []byte(text), slices.Collect(r.Members)[0]
	for i, err := range []error{
		rooms.Send(r, "tally/two", data), rooms.Send(r, text, []byte("hello")), rooms.RunTask(r, text, data),
		rooms.Respond(r, "1", data, nil), rooms.Transfer(r, rooms.To{Kind: "tally", Name: text}, m),
		rooms.Transfer(r, rooms.To{Kind: "tally", Configure: data}, m),
		rooms.Transfer(r, rooms.To{Kind: "tally", Labels: map[string]string{"players": text}}, m),
		rooms.Transfer(r, rooms.To{Kind: "tally", Join: func(rooms.Member) any { return data }}, m),
	} {
		if err == nil {
			g.t.Errorf("call %d has returned no error", i)
		}
	}
	r.All().Send(data)
	r.All().Ephemeral(data)
	r.SetLabels(map[string]string{text: text})
	r.SetTimer(text, 0)
	if err := rooms.SetAlarm(r, text+"alarm", r.Now()); err != nil {
		g.t.Error(err)
	}
	r.Kick(m, text)
}

func TestDataThatIsTooLongTakesNoRoomDown(t *testing.T) {
	for _, k := range []rooms.Kind{tallyKind(), journaled(tallyKind())} {
		synctest.Test(t, func(t *testing.T) {
			var fired atomic.Int32
			k.New = func() rooms.Handler { return &verbose{t: t, fired: &fired} }
			mem := newMemStore()
			a := start(t, mem, "a#1", k)
			l, p, first := joined(t, a, "tally/one")
			p.moves(1, 1)
			l.wait(t, "kicked", func(m heard) bool { return m.code == wire.CodeKicked })
			time.Sleep(time.Second)
			wantPanics(t, a.Host, 0)
			if fired.Load() != 2 {
				t.Errorf("%d timers have fired", fired.Load())
			}
			a.store.fail(errDown)
			a.stop()
			time.Sleep(10 * time.Second)
			activate(t, start(t, mem, "b#1", k).Host, "tally/one", wire.ModeJoin, first.at.Epoch)
		})
	}
}
