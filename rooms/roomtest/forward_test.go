package roomtest_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

type (
	// Remit is a request and a message. It takes gold along Path, whose last room keeps it.
	Remit struct {
		Path  []string
		Gold  int
		Pad   int  // bytes that the first room adds
		Close bool // the second room closes after forwarding
		Hold  bool // the last room defers its reply for a minute
		Bytes string
	}
	// Statement is the reply to a Remit.
	Statement struct {
		Gold int
		PIN  int `share:"-"`
	}
	// Slip is the part of a Statement that players get.
	Slip struct{ Gold int }
	// Enquire is forwarded as a Remit without gold.
	Enquire struct{ To string }
	// Gossip is a request to send a Remit with Notify.
	Gossip struct {
		To   string
		Gold int
	}
)

type remitter struct {
	rooms.Base
	Gold     int
	Failures []string
}

func (g *remitter) State() any { return g }

func (g *remitter) remit(r rooms.Room, _ rooms.Member, in Remit) (Slip, error) {
	to := in.Path[0]
	in.Path, in.Bytes = in.Path[1:], strings.Repeat("x", in.Pad)
	out, err := rooms.Forward[Slip](r, to, in)
	g.Gold -= in.Gold // a failure must wait for this
	g.Failures = nil
	return out, err
}

func (g *remitter) receive(r rooms.Room, _ string, in Remit) (Statement, error) {
	switch {
	case len(in.Path) > 0:
		if in.Close {
			defer r.Close("done")
		}
		return rooms.Forward[Statement](r, in.Path[0], Remit{Path: in.Path[1:], Gold: in.Gold, Hold: in.Hold})
	case in.Gold > 50:
		return Statement{}, rooms.Refuse("too much")
	case in.Gold < 0:
		return Statement{}, errors.New("negative")
	case in.Hold:
		r.SetTimer(string(rooms.Defer(r)), time.Minute)
	}
	g.Gold += in.Gold
	return Statement{g.Gold, 1234}, nil
}

func (g *remitter) Timer(r rooms.Room, id string) {
	_ = rooms.Respond(r, rooms.ResponseID(id), Statement{Gold: g.Gold}, nil) // the test checks the response
}

func (g *remitter) refund(_ rooms.Room, _ string, sent Remit, err error) {
	g.Gold += sent.Gold
	g.Failures = append(g.Failures, err.Error())
}

func (g *remitter) gossip(r rooms.Room, _ rooms.Member, in Gossip) (any, error) {
	return nil, rooms.Notify(r, in.To, Remit{Gold: in.Gold})
}

type tickingRemitter struct{ remitter }

func (*tickingRemitter) Tick(rooms.Room, time.Duration) {}

type anyRemitter interface {
	rooms.Handler
	remit(rooms.Room, rooms.Member, Remit) (Slip, error)
	receive(rooms.Room, string, Remit) (Statement, error)
	refund(rooms.Room, string, Remit, error)
	gossip(rooms.Room, rooms.Member, Gossip) (any, error)
}

func remitterKind(routes ...rooms.Route) rooms.Kind {
	return rooms.Kind{
		Name: "till", New: func() rooms.Handler { return new(remitter) },
		Routes: append(routes, rooms.OnRequest(anyRemitter.remit), rooms.OnMessage(anyRemitter.receive), rooms.OnRequest(anyRemitter.gossip)),
	}
}

// tills returns a world with the rooms a, b and c, and a player in the first.
func tills(t roomtest.T, kind rooms.Kind) (*roomtest.World, *roomtest.Player) {
	w := roomtest.NewWorld(t, kind)
	w.Join("till/b", "bob", nil)
	w.Join("till/c", "cat", nil)
	return w, w.Join("till/a", "ann", nil)
}

func remitterOf(w *roomtest.World, name string) *remitter {
	return w.Room("till/" + name).Handler().(rooms.Stateful).State().(*remitter)
}

func outcome(m roomtest.Message, err error) string {
	if err != nil {
		return err.Error()
	}
	return string(m.Data)
}

func TestForwardedRequestGetsTheOutcome(t *testing.T) {
	b, bc := []string{"till/b"}, []string{"till/b", "till/c"}
	for name, c := range map[string]struct {
		in            Remit
		want, failure string
	}{
		"reply":            {Remit{Path: b}, `{"Gold":5}`, ""},
		"chain":            {Remit{Path: bc}, `{"Gold":5}`, ""},
		"deferred":         {Remit{Path: bc, Hold: true}, `{"Gold":5}`, ""},
		"closed between":   {Remit{Path: bc, Close: true}, `{"Gold":5}`, ""},
		"closed, deferred": {Remit{Path: bc, Close: true, Hold: true}, `{"Gold":5}`, ""},
		"closed, refused":  {Remit{Path: bc, Close: true, Gold: 60}, "refused: too much", "too much"},
		"refusal":          {Remit{Path: bc, Gold: 60}, "refused: too much", "too much"},
		"error":            {Remit{Path: b, Gold: -1}, "refused: the room rejected the request", "negative"},
		"no room":          {Remit{Path: []string{"till/x"}}, "refused: no such till", "no such room"},
		"no second room":   {Remit{Path: []string{"till/b", "till/x"}}, "refused: no such till", "no such till"},
		"invalid name":     {Remit{Path: []string{"till/\x00"}}, "refused: no such till", "no such room"},
		"invalid second":   {Remit{Path: []string{"till/b", "till/"}}, "refused: no such till", "no such till"},
		"too large":        {Remit{Path: b, Pad: rooms.MaxMessageBytes}, "refused: the room rejected the request", "the limit is"},
	} {
		for _, ticks := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", ticks ", ticks), func(t *testing.T) {
				kind, in := remitterKind(rooms.OnFailure(anyRemitter.refund)), c.in
				if ticks {
					kind.New, kind.TickRate = func() rooms.Handler { return new(tickingRemitter) }, 1
				}
				if in.Gold == 0 {
					in.Gold = 5
				}
				w, ann := tills(t, kind)
				w.SetLatency(20 * time.Millisecond)
				var got string
				w.Go(func() { got = outcome(ann.Request(in)) })
				for range 4 {
					w.Advance(30 * time.Millisecond)
					w.Crash()
				}
				w.Advance(2 * time.Minute)
				a, gold := remitterOf(w, "a"), 0
				if c.failure == "" {
					gold = -5
				}
				heard := len(a.Failures) == min(1, len(c.failure)) && strings.Contains(fmt.Sprint(a.Failures), c.failure)
				if got != c.want || a.Gold != gold || !heard {
					t.Errorf("got %s and %+v, want %s, %d gold and the failure %q", got, a, c.want, gold, c.failure)
				}
			})
		}
	}
}

func TestForwardedGoodsReturnAfterThePlayerHasLeft(t *testing.T) {
	rt := roomtest.New(t, remitterKind(rooms.OnFailure(anyRemitter.refund)))
	ann := rt.Join("ann", nil)
	rt.Join("bob", nil)
	rt.Go(func() { _, _ = ann.Request(Remit{Path: []string{"till/b"}, Gold: 5}) })
	ann.Leave()
	rt.Crash()
	rt.Reply(rt.Sent()[0], nil, rooms.ErrNoRoom)
	if g := roomtest.State[remitter](rt); g.Gold != 0 || len(g.Failures) != 1 {
		t.Errorf("got %+v", g)
	}
}

func TestOnlyUnheardBugsAreFailedCalls(t *testing.T) {
	for _, c := range []struct {
		in           any
		leaves, kept bool
	}{
		{in: Remit{Path: []string{"till/b"}, Gold: -1}},
		{in: Remit{Path: []string{"till/b"}, Gold: -1}, leaves: true, kept: true},
		{in: Remit{Path: []string{"till/b"}, Gold: 60}, leaves: true},
		{in: Gossip{"till/b", 60}},
		{in: Gossip{"till/x", 0}},
		{in: Gossip{"till/b", -1}, kept: true},
	} {
		got := record(t, func(t roomtest.T) {
			w, ann := tills(t, remitterKind())
			w.SetLatency(time.Second)
			w.Go(func() { _, _ = ann.Request(c.in) })
			w.Advance(1500 * time.Millisecond)
			if c.leaves {
				ann.Leave()
			}
			w.Crash()
			w.Advance(20 * time.Second)
		})
		if kept := strings.Contains(got.log, reason.LogMessageFailed); kept != c.kept || got.failure != "" {
			t.Errorf("%+v: %s%s", c, got.log, got.failure)
		}
	}
}

func enquiry[Out any]() rooms.Route {
	return rooms.OnRequest(func(_ *remitter, r rooms.Room, _ rooms.Member, in Enquire) (Out, error) {
		return rooms.Forward[Out](r, in.To, Remit{Gold: 5})
	})
}

func TestForwardedResponseHasTheTypeOfItsRoute(t *testing.T) {
	const lost, panics = "answer_lost: ", "could show a player the hidden fields"
	for i, c := range []struct {
		route rooms.Route
		want  string
	}{
		{enquiry[*Slip](), `[{"Gold":5}]`},
		{enquiry[any](), "[]"},
		{enquiry[struct{}](), "[{}]"},
		{enquiry[int](), lost},
		{enquiry[struct{ Balance int }](), lost},
		{enquiry[*struct{ Balance int }](), lost},
		{enquiry[map[string]any](), panics},
		{enquiry[json.RawMessage](), panics},
		{enquiry[[]byte](), panics},
	} {
		var response string
		got := record(t, func(t roomtest.T) {
			_, ann := tills(t, remitterKind(c.route))
			response = "[" + outcome(ann.Request(Enquire{"till/b"})) + "]"
		})
		logged := strings.Contains(got.log, "reply does not fit")
		if !strings.Contains(response+got.failure, c.want) || strings.Contains(response, "1234") || logged != (c.want == lost) {
			t.Errorf("%d: got %s, want %s\n%s%s", i, response, c.want, got.log, got.failure)
		}
	}
}

func TestForwardedResponseWaitsForAFailedRefund(t *testing.T) {
	rt := roomtest.New(t, remitterKind(rooms.OnFailure(anyRemitter.refund)))
	ann := rt.Join("ann", nil)
	var got string
	rt.Go(func() {
		got = outcome(ann.Request(Remit{Path: []string{"till/b"}, Gold: 5}))
		got += fmt.Sprint(", with ", roomtest.State[remitter](rt).Gold)
	})
	rt.Stall(time.Second)
	rt.Reply(rt.Sent()[0], nil, rooms.Refuse("no"))
	rt.Advance(300 * time.Millisecond)
	if got != "" {
		t.Errorf("before the retry: %s", got)
	}
	rt.Crash()
	rt.Advance(time.Hour)
	if got != "refused: no, with 0" {
		t.Errorf("got %q", got)
	}
}
