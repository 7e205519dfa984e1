package roomtest_test

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// clerk treats inputs, commands, requests and messages as instructions, and logs messages and outcomes.
type clerk struct {
	rooms.Base
	state struct {
		Log      []string
		Deferred []rooms.ResponseID
		AtStop   string
	}
}

var clerkRoutes = []rooms.Route{
	rooms.OnInput((*clerk).Input),
	rooms.OnRequest((*clerk).Request),
	rooms.OnMessage((*clerk).Receive),
	rooms.OnReply((*clerk).Reply),
	rooms.OnCommand((*clerk).Command),
}

func (c *clerk) State() any { return &c.state }

func (c *clerk) do(r rooms.Room, text string) (reply []byte, err error) {
	for step := range strings.SplitSeq(text, ";") {
		verb, rest, _ := strings.Cut(step, " ")
		switch verb {
		case "send": // ROOM INSTRUCTIONS, separated by commas
			to, msg, _ := strings.Cut(rest, " ")
			err = rooms.Send(r, to, []byte(strings.ReplaceAll(msg, ",", ";")))
		case "fill": // ROOM BYTES: until the outbox is full
			to, size, _ := strings.Cut(rest, " ")
			n, _ := strconv.Atoi(size)
			sent := -1
			for ; err == nil; sent++ {
				err = rooms.Send(r, to, make([]byte, n))
			}
			if errors.Is(err, rooms.ErrOutboxFull) {
				reply, err = []byte(strconv.Itoa(sent)), nil
			}
		case "reply":
			reply = []byte(rest)
		case "large":
			n, _ := strconv.Atoi(rest)
			reply = make([]byte, n)
		case "refuse":
			err = rooms.Refuse(rest)
		case "fail":
			err = errors.New(rest)
		case "defer":
			c.state.Deferred = append(c.state.Deferred, rooms.Defer(r))
		case "respond": // to the oldest
			err = rooms.Respond(r, c.state.Deferred[0], []byte(rest), nil)
			c.state.Deferred = c.state.Deferred[1:]
		case "respond-in":
			d, _ := time.ParseDuration(rest)
			r.SetTimer("respond late", d)
		case "at-stop":
			c.state.AtStop = rest
		case "close":
			r.Close("done")
		}
	}
	return reply, err
}

func (c *clerk) note(r rooms.Room, text string) {
	if _, err := c.do(r, text); err != nil {
		c.state.Log = append(c.state.Log, err.Error())
	}
}

func (c *clerk) Input(r rooms.Room, _ rooms.Member, data []byte) error {
	c.note(r, string(data))
	return nil
}
func (c *clerk) Timer(r rooms.Room, name string)                   { c.note(r, name) }
func (c *clerk) Stop(r rooms.Room)                                 { c.note(r, c.state.AtStop) }
func (c *clerk) Command(r rooms.Room, data []byte) ([]byte, error) { return c.do(r, string(data)) }

func (c *clerk) Request(r rooms.Room, _ rooms.Member, data []byte) ([]byte, error) {
	return c.do(r, string(data))
}

func (c *clerk) Receive(r rooms.Room, from string, data []byte) ([]byte, error) {
	c.state.Log = append(c.state.Log, fmt.Sprintf("%s: %.20s", from, data))
	return c.do(r, string(data))
}

func (c *clerk) Reply(_ rooms.Room, to string, _ []byte, reply []byte, err error) {
	text := fmt.Sprintf("%.20s", reply)
	switch _, refused := errors.AsType[*rooms.Refusal](err); {
	case refused:
		text = "refused: " + err.Error()
	case errors.Is(err, rooms.ErrNoRoom):
		text = "ErrNoRoom"
	case err != nil:
		text = "failed: " + err.Error()
	}
	c.state.Log = append(c.state.Log, fmt.Sprintf("%s <- %s", text, to))
}

func clerkKind(name string, d rooms.Durability) rooms.Kind {
	return rooms.Kind{Name: name, New: func() rooms.Handler { return new(clerk) }, Routes: clerkRoutes, Durability: d, CreatedBy: rooms.Clients | rooms.Rooms}
}

// forClerks runs a test in a world of each durability that survives a crash.
func forClerks(t *testing.T, test func(*testing.T, *roomtest.World)) {
	for name, d := range map[string]rooms.Durability{"checkpoint": rooms.Checkpoint(time.Hour), "journal": rooms.Journal()} {
		t.Run(name, func(t *testing.T) {
			backend := clerkKind("backend", d)
			backend.CreatedBy = rooms.Backend
			deaf := rooms.Kind{Name: "deaf", New: func() rooms.Handler { return new(rooms.Base) }, CreatedBy: rooms.Rooms}
			test(t, roomtest.NewWorld(t, clerkKind("k", d), clerkKind("volatile", rooms.None()), backend, deaf))
		})
	}
}

func tell(t *testing.T, rt *roomtest.Room, text string) string {
	t.Helper()
	reply, err := rt.Command(text)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return string(reply)
}

func logOf(rt *roomtest.Room) []string { return rt.Handler().(*clerk).state.Log }

func wantLog(t *testing.T, rt *roomtest.Room, want ...string) {
	t.Helper()
	if got := logOf(rt); !slices.Equal(got, want) {
		t.Errorf("the log is\n%q, want\n%q", got, want)
	}
}

func TestEveryMessageHasOneOutcome(t *testing.T) {
	for _, tt := range []struct{ to, msg, want string }{
		{"k/b", "", ""},
		{"k/b", "reply thanks", "thanks"},
		{"k/b", "refuse no", "refused: no"},
		{"k/b", "fail oops", "failed: oops"},
		{"k/b", "large 65537", ""},
		{"k/b", "reply last,close", "last"},
		{"k/b", "defer,respond now", "now"},
		{"k/b", "defer,refuse void", "refused: void"},
		{"k/b", "defer,respond-in 1s", "late"},
		{"k/b", "defer,close", "ErrNoRoom"},
		{"k/b", "defer,close,respond after", "after"},
		{"k/a", "reply myself", "myself"},
		{"volatile/b", "reply thanks", "thanks"},
		{"backend/b", "", "ErrNoRoom"},
		{"unknown/b", "", "ErrNoRoom"},
		{"deaf/b", "", "ErrNoRoom"},
	} {
		t.Run(tt.to+" "+tt.msg, func(t *testing.T) {
			forClerks(t, func(t *testing.T, w *roomtest.World) {
				a := w.Room("k/a")
				tell(t, a, "send "+tt.to+" "+tt.msg)
				w.Advance(5 * time.Second)
				w.Crash()
				w.Advance(time.Minute)
				outcomes := slices.DeleteFunc(slices.Clone(logOf(a)), func(line string) bool { return !strings.Contains(line, " <- ") })
				if want := tt.want + " <- " + tt.to; !slices.Equal(outcomes, []string{want}) || a.Loaded() {
					t.Errorf("the outcomes are %q, want %q; loaded: %v", outcomes, want, a.Loaded())
				}
			})
		})
	}
}

func TestMessagesSurviveACrashAtEveryStep(t *testing.T) {
	for crash := time.Duration(0); crash < 5*time.Second; crash += 150 * time.Millisecond {
		t.Run(crash.String(), func(t *testing.T) {
			forClerks(t, func(t *testing.T, w *roomtest.World) {
				w.SetLatency(100 * time.Millisecond)
				a, b := w.Room("k/a"), w.Room("k/b")
				tell(t, a, "send k/b reply 1;send k/b defer,respond-in 3s;send k/b refuse 3;send k/b")
				w.Advance(crash)
				w.Crash()
				w.Advance(20 * time.Second)
				wantLog(t, b, "k/a: reply 1", "k/a: defer;respond-in 3s", "k/a: refuse 3", "k/a: ")
				wantLog(t, a, "1 <- k/b", "refused: 3 <- k/b", " <- k/b", "late <- k/b")
			})
		})
	}
}

func TestClosedRoomsDeliverAndReject(t *testing.T) {
	forClerks(t, func(t *testing.T, w *roomtest.World) {
		w.SetLatency(100 * time.Millisecond)
		a, first := w.Room("k/a"), w.Room("k/b")
		tell(t, first, "at-stop send k/a from Stop")
		tell(t, a, "send k/b send k/a farewell,close;send k/b too late")
		w.Advance(10 * time.Second)
		tell(t, a, "send k/b reply anyone")
		w.Advance(time.Second)
		if got := slices.Sorted(slices.Values(logOf(a))); !slices.Equal(got, []string{
			" <- k/b", "ErrNoRoom <- k/b", "anyone <- k/b", "k/b: farewell", "k/b: from Stop",
		}) {
			t.Errorf("the sender's log is %q", got)
		}
		wantLog(t, w.Room("k/b"), "k/a: reply anyone")
	})
}

func TestLateDuplicateDoesNotReachALaterRoom(t *testing.T) {
	t.Run("after a close", func(t *testing.T) {
		forClerks(t, func(t *testing.T, w *roomtest.World) {
			w.SetLatency(10 * time.Second)
			tell(t, w.Room("k/a"), "send k/b send k/log once,close")
			w.SetLatency(0) // so that the retry overtakes it
			w.Advance(20 * time.Second)
			wantLog(t, w.Room("k/log"), "k/b: once")
		})
	})
	t.Run("after a failure", func(t *testing.T) {
		forClerks(t, func(t *testing.T, w *roomtest.World) {
			w.SetLatency(time.Second)
			tell(t, w.Room("k/a"), "send backend/b")
			w.Advance(1100 * time.Millisecond) // a retry is in flight
			b := w.Room("backend/b")
			w.Advance(10 * time.Second)
			wantLog(t, w.Room("k/a"), "ErrNoRoom <- backend/b")
			wantLog(t, b)
		})
	})
}

func TestRoomThatRejectsItsFirstMessageIsNotKept(t *testing.T) {
	forClerks(t, func(t *testing.T, w *roomtest.World) {
		tell(t, w.Room("k/a"), "send k/kept;send k/typo refuse who")
		w.Advance(time.Minute)
		if list := w.Rooms("k"); len(list) != 2 || list[1] != w.Room("k/kept") {
			t.Errorf("there are %d rooms", len(list))
		}
	})
}

func TestDeferredOutcomeStartsItsSender(t *testing.T) {
	forClerks(t, func(t *testing.T, w *roomtest.World) {
		a := w.Room("k/a")
		tell(t, a, "send k/b defer;send volatile/b defer")
		w.Advance(time.Hour)
		if a.Loaded() || w.Room("k/b").Loaded() {
			t.Error("a deferred outcome keeps a room in memory")
		}
		tell(t, w.Room("k/b"), "respond at last")
		w.Advance(10 * time.Second)
		if got := slices.Sorted(slices.Values(logOf(a))); !slices.Equal(got, []string{"ErrNoRoom <- volatile/b", "at last <- k/b"}) {
			t.Errorf("the sender's log is %q", got)
		}
	})
}

// A checkpoint omits empty lanes, so the journal must say which incarnation has deferred a message.
func TestDeferredOutcomeSurvivesReplay(t *testing.T) {
	forClerks(t, func(t *testing.T, w *roomtest.World) {
		a := w.Room("k/a")
		tell(t, a, "send k/b reply first")
		a.Checkpoint()
		tell(t, a, "send k/b defer")
		a.Crash()
		tell(t, w.Room("k/b"), "respond second")
		wantLog(t, a, "first <- k/b", "second <- k/b")
	})
}

func TestOutboxAppliesBackpressure(t *testing.T) {
	rt := roomtest.New(t, clerkKind("k", rooms.Journal()))
	for _, step := range [][2]string{
		{"fill k/a 65536", "2"}, {"fill k/b 65536", "2"}, {"fill k/c 1", "0"}, {"fill k/c 0", "2048"}, {"fill k/d 0", "2044"},
	} {
		if got := tell(t, rt, step[0]); got != step[1] {
			t.Errorf("%s: %s messages fit, want %s", step[0], got, step[1])
		}
	}
	rt.Crash()
	rt.Reply(rt.Sent()[0], nil, nil)
	if got := tell(t, rt, "fill k/a 65536"); got != "1" {
		t.Errorf("after one outcome, %s messages fit", got)
	}
}

// Neither room can take all replies of the other at once.
func TestFullRoomsDoNotDeadlock(t *testing.T) {
	forClerks(t, func(t *testing.T, w *roomtest.World) {
		w.SetLatency(time.Millisecond)
		a, b := w.Room("k/a"), w.Room("k/b")
		tell(t, a, strings.Repeat("send k/b large 65536;", 20))
		tell(t, b, strings.Repeat("send k/a large 65536;", 20))
		if w.Advance(time.Second); len(logOf(a)) != 40 || len(logOf(b)) != 40 {
			t.Errorf("the rooms have had %d and %d of 40 messages and outcomes", len(logOf(a)), len(logOf(b)))
		}
	})
}

func TestSendRejectsWhatItCannotDeliver(t *testing.T) {
	rt := roomtest.New(t, clerkKind("k", rooms.Journal()))
	ann := rt.Join("ann", nil)
	ann.Input("send nowhere")
	ann.Input("fill k/b 65537")
	ann.Input("at-stop send k/b")
	rt.Restart()
	wantLog(t, rt, `send to nowhere: room "nowhere": want KIND/NAME`, "send to k/b: the message has 65537 bytes; the limit is 65536",
		"send to k/b: the room is stopping on this host")
	if sent := rt.Sent(); len(sent) > 0 {
		t.Errorf("it has sent %q", sent)
	}
}

func TestTestPlaysTheOtherRooms(t *testing.T) {
	for _, d := range []rooms.Durability{rooms.Checkpoint(time.Hour), rooms.Journal()} {
		rt := roomtest.New(t, clerkKind("k", d))
		tell(t, rt, "send bank/x one;send bank/y two;send bank/x three")
		rt.Crash()
		sent := rt.Sent()
		if len(sent) != 3 || sent[0].From != "k/test" || sent[0].To != "bank/x" || string(sent[0].Data) != "one" {
			t.Fatalf("it has sent %q", sent)
		}
		rt.Reply(sent[2], nil, rooms.ErrNoRoom)
		rt.Reply(sent[1], nil, rooms.Refuse("no"))
		rt.Advance(time.Minute)
		rt.Reply(sent[0], 7, nil)
		now, later := rt.Deliver("bank/x", "reply yes"), rt.Deliver("bank/x", "defer")
		rt.Crash()
		wantLog(t, rt, "ErrNoRoom <- bank/x", "refused: no <- bank/y", "7 <- bank/x", "bank/x: reply yes", "bank/x: defer")
		if !now.Done || string(now.Reply) != "yes" || later.Done || len(rt.Sent()) > 0 {
			t.Errorf("the deliveries are %+v and %+v", now, later)
		}
		tell(t, rt, "respond finally;close")
		if closed := rt.Deliver("bank/x", ""); string(later.Reply) != "finally" || !errors.Is(closed.Err, rooms.ErrNoRoom) {
			t.Errorf("the deliveries are %+v and %+v", later, closed)
		}
	}
}

func TestDeferredRequest(t *testing.T) {
	forClerks(t, func(t *testing.T, w *roomtest.World) {
		ann := w.Join("k/a", "ann", nil)
		for request, want := range map[string]string{
			"defer;reply ignored;respond-in 3s": "late", "defer;respond now;refuse ignored": "now",
		} {
			if got, err := ann.Request(request); got.String() != want || err != nil {
				t.Errorf("%s: %q, %v, want %q", request, got, err, want)
			}
		}
		if _, err := ann.Request("defer;refuse no"); err == nil || err.Error() != "refused: no" {
			t.Errorf("a deferred request that is rejected: %v", err)
		}
		if _, err := w.Room("k/a").Command("respond void"); err == nil {
			t.Error("a rejected request gets a second response")
		}
	})
}
