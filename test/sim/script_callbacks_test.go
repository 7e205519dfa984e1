package sim

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/test/support/oldlead"
	"github.com/limpet-games/limpet/wire"
)

// A callback that nobody resends panics every time. The room skips it, and the other players lose no input.
func TestScriptedCallbackThatAlwaysPanicsIsSkipped(t *testing.T) {
	for _, callback := range []string{"Dropped", "Back", "Leave"} {
		t.Run(callback, func(t *testing.T) {
			runDurableScript(t, func(s *script, d rooms.Durability) {
				const room = "pad/p"
				s.serve(puppetKind("pad", d, cues{callback: func(c cue) {
					if c.member.User() == "bob" {
						s.count("callback panics", 1)
						c.notef("half done")
						panic("on purpose")
					}
				}}))
				ann, bob := s.joinAs("ann", room), s.joinAs("bob", room)
				s.wantNotes(room)
				for n := range 4 {
					bob.Drop()
					ann.send(fmt.Sprint(n))
					time.Sleep(propagationTime)
				}
				s.must(bob.room.Leave(s.t.Context()))
				before := s.counted("callback panics")
				if before < 1 || before > 2 {
					s.t.Errorf("%s has panicked %d times, want once or twice", callback, before)
				}
				s.crashHostOf(room)
				ann.do("4")
				s.wantNotes(room, "0", "1", "2", "3", "4")
				// A checkpointed room may have lost the leave, and another build gets a try of its own.
				if n := s.counted("callback panics") - before; n > 1 || n > 0 && d.Journaled() {
					s.t.Errorf("%s has panicked %d times after the crash", callback, n)
				}
			})
		})
	}
}

func (s *script) counted(what string) int {
	s.history.mu.Lock()
	defer s.history.mu.Unlock()
	return s.counts[what]
}

func TestScriptedRequestAndCommandThatPanicFailOnce(t *testing.T) {
	runDurableScript(t, func(s *script, d rooms.Durability) {
		const room = "pad/p"
		s.serve(puppetKind("pad", d, cues{"panic": func(c cue) {
			s.count("handler panics", 1)
			c.notef("half done")
			panic("on purpose")
		}}))
		ann := s.joinAs("ann", room)
		ann.do("before")
		_, err := ann.ask([]byte("panic"))
		s.wantCode("the request", err, wire.CodeInputFailed)
		time.Sleep(2 * time.Second) // her cooldown
		for range 2 {
			if res := s.retry(s.r, http.MethodPost, commandPath(room), "key", "panic"); res.status != http.StatusInternalServerError {
				s.t.Errorf("the command was answered %s", res)
			}
			ann.do("after")
			s.crashHostOf(room)
		}
		s.wantNotes(room, "before", "after", "after")
		if n := s.counted("handler panics"); n != 2 {
			s.t.Errorf("the handler has panicked %d times, want 2", n)
		}
	})
}

// meddle tries every change that a handler can make to its room, and returns the errors of the calls that must report
// that the room is read-only.
func meddle(c cue) []error {
	to, m := rooms.To{Kind: "pad", Name: "other"}, memberNamed(c, "ann")
	c.All().Send([]byte("meddled"))
	c.SetTimer("meddled", 0)
	c.StopTimer("kept")
	c.SetLocked(true)
	c.SetPrivate(true)
	c.SetLabels(map[string]string{"meddled": "yes"})
	c.Durable(func() { c.notef("meddled") })
	c.Kick(m, "meddled")
	c.Close("meddled")
	_, _ = rooms.SetAlarm(c.Room, "meddled", c.Now()), rooms.RunTask(c.Room, "meddled", nil) // these report nothing
	_, err := oldlead.Start(c.Room, to, m)
	return []error{err, rooms.Transfer(c.Room, to, m), rooms.Send(c.Room, "pad/other", []byte("meddled")), rooms.Respond(c.Room, "1", nil, nil)}
}

// Measure is not in the journal, so nothing would save its effects before members see them.
func TestScriptedReadOnlyCallsChangeNothing(t *testing.T) {
	runScript(t, 2, func(s *script) {
		const room = "pad/p"
		try := func(callback string, c cue) {
			s.count(callback, 1)
			for i, err := range meddle(c) {
				if err == nil {
					s.failf(room, "call %d has succeeded in %s", i, callback)
				}
			}
		}
		s.serve(puppetKind("pad", rooms.Journal(), cues{
			"set":     func(c cue) { c.SetPrivate(false); c.SetTimer("kept", 15*time.Second) },
			"Measure": func(c cue) { try("Measure", c) },
		}))
		ann := s.joinAs("ann", room)
		ann.do("set")
		time.Sleep(2 * rooms.JournalCheckpoints)
		ann.do("before")
		s.crashHostOf(room)
		time.Sleep(propagationTime)
		ann.do("after")
		s.wantNotes(room, "before", "kept", "after")
		ann.wantEvents("meddled", 0)
		page, err := ann.Browse(s.t.Context(), "pad", client.Query{})
		if err != nil || len(page.Rooms) != 1 || len(page.Rooms[0].Labels) > 0 {
			s.t.Errorf("the open rooms are %+v (%v)", page.Rooms, err)
		}
		if s.counted("Measure") == 0 {
			s.t.Error("a read-only callback was not called")
		}
	})
}

// invalidCalls makes calls that must fail, and returns their errors.
func invalidCalls(c cue) map[string]error {
	r, ann, bob := c.Room, memberNamed(c, "ann"), memberNamed(c, "bob")
	large := make([]byte, rooms.MaxMessageBytes+1)
	lead := func(to rooms.To, who ...rooms.Member) error {
		_, err := oldlead.Start(r, to, who...)
		return err
	}
	return map[string]error{
		"message to no room":      rooms.Send(r, "nonsense", []byte("x")),
		"large message":           rooms.Send(r, "pad/other", large),
		"large response":          rooms.Respond(r, "1", large, nil),
		"unknown response":        rooms.Respond(r, "zzz", nil, nil),
		"unknown task":            rooms.RunTask(r, "unknown", nil),
		"distant alarm":           rooms.SetAlarm(r, "late", r.Now().AddDate(300, 0, 0)),
		"lead of nobody":          lead(rooms.To{Kind: "pad"}, nil),
		"transfer of nobody":      rooms.Transfer(r, rooms.To{Kind: "pad"}, ann, nil),
		"Find with a name":        rooms.Transfer(r, rooms.To{Kind: "pad", Name: "x", Find: true}, ann),
		"Existing without a name": rooms.Transfer(r, rooms.To{Kind: "pad", Existing: true}, ann),
		"unencodable settings":    rooms.Transfer(r, rooms.To{Kind: "pad", Configure: func() {}}, ann),
		"unencodable join data":   rooms.Transfer(r, rooms.To{Kind: "pad", Join: func(rooms.Member) any { return func() {} }}, ann),
		"large join data":         rooms.Transfer(r, rooms.To{Kind: "pad", Join: func(rooms.Member) any { return large }}, ann),
		"Find of a user's room":   rooms.Transfer(r, rooms.To{Kind: "own", Find: true}, ann),
		"one room for two users":  rooms.Transfer(r, rooms.To{Kind: "own"}, ann, bob),
	}
}

func TestScriptedInvalidCallsLeaveNothingToRecover(t *testing.T) {
	runDurableScript(t, func(s *script, d rooms.Durability) {
		const room = "pad/p"
		own := puppetKind("own", d, nil)
		own.PerUser = true
		s.serve(own, puppetKind("pad", d, cues{"try": func(c cue) {
			for what, err := range invalidCalls(c) {
				if err == nil {
					s.failf(room, "%s: no error", what)
				}
			}
			c.notef("sent: %v", rooms.Send(c.Room, "pad/other", []byte("valid")))
		}}))
		ann, bob := s.joinAs("ann", room), s.joinAs("bob", room)
		s.wantNotes(room)
		ann.do("try")
		s.crashHostOf(room)
		ann.do("ann")
		bob.do("bob")
		s.wantNotes(room, "sent: <nil>", "valid: <nil>", "ann", "bob")
		s.wantNotes("pad/other", "valid")
	})
}

func TestScriptedDrainWaitsForTheRound(t *testing.T) {
	runDurableScript(t, func(s *script, d rooms.Durability) {
		const room = "pad/p"
		s.serve(puppetKind("pad", d, nil))
		ann := s.joinAs("ann", room)
		ann.do("busy")
		host := s.hostOf(room)
		s.request(http.MethodPost, "/v1/drain", fmt.Sprintf(`{"host":%q}`, host.name))
		time.Sleep(propagationTime)
		if s.hostOf(room) != host {
			s.t.Error("the room has migrated during its round")
		}
		ann.do("done")
		time.Sleep(2 * time.Second)
		if s.hostOf(room) != s.hostAfter(host) {
			s.t.Error("the room has not migrated after its round")
		}
		s.wantNotes(room, "busy", "done")
		ann.wantEvents("Rewound", 0)
	})
}

// The limit on a member's deferred requests holds across a crash, and each of them is still answered.
func TestScriptedDeferredRequestsAtTheirLimit(t *testing.T) {
	runDurableScript(t, func(s *script, d rooms.Durability) {
		const room, limit = "pad/p", 64
		s.serve(puppetKind("pad", d, cues{
			"wait": func(c cue) { c.notef("%s", rooms.Defer(c.Room)) },
			"respond": func(c cue) {
				waiting := *c.notes
				*c.notes = nil
				for _, id := range waiting {
					if rooms.Respond(c.Room, rooms.ResponseID(id), []byte(id), nil) != nil {
						c.notef("gone")
					}
				}
			},
		}))
		ann, bob := s.joinAs("ann", room), s.joinAs("bob", room)
		var answers sync.Map
		for range limit {
			s.background.Go(func() {
				id, err := ann.ask([]byte("wait"))
				if _, twice := answers.Swap(id, true); err != nil || twice {
					s.failf("ann", "got the response %q (%v); a duplicate: %t", id, err, twice)
				}
			})
			time.Sleep(50 * time.Millisecond)
		}
		s.background.Go(func() {
			if _, err := bob.ask([]byte("wait")); err == nil {
				s.failf("bob", "got a response after leaving")
			}
		})
		s.crashHostOf(room)
		_, err := ann.ask([]byte("wait"))
		s.wantCode("one request too many", err, wire.CodeBusy)
		s.must(bob.room.Leave(s.t.Context()))
		s.command(room, "respond")
		s.background.Wait()
		s.wantNotes(room, "gone")
	})
}

// A lookup that its target cannot answer rejects the join with the reason, and leaves the target running.
func TestScriptedLookupsThatFail(t *testing.T) {
	runDurableScript(t, func(s *script, d rooms.Durability) {
		guarded := admittingPuppetKind("guarded", d, func(ctx context.Context, a rooms.Applicant) ([]byte, error) {
			to, msg, _ := strings.Cut(string(a.Data), " ")
			if err := a.Lookup(ctx, to, []byte(msg), nil); err != nil {
				return nil, rooms.Refuse(err.Error())
			}
			return nil, nil
		})
		s.serve(guarded, rooms.Kind{Name: "deaf", New: func() rooms.Handler { return &clock{} }, Routes: clockRoutes}, puppetKind("pad", d, cues{
			"defer": func(c cue) { rooms.Defer(c.Room) },
			"panic": func(c cue) { c.notef("half done"); panic("on purpose") },
			"read":  func(cue) {},
		}))
		s.createRoom("pad/p")
		s.createRoom("deaf/d")
		ann := s.dialAs("ann", client.Config{})
		for _, c := range []struct{ data, want string }{
			{"pad/p panic", "handler failed"}, {"pad/p defer", "cannot be deferred"}, {"deaf/d read", "do not accept"},
		} {
			if err := ann.join(wire.ModeJoinOrCreate, "guarded/g", c.data); !strings.Contains(fmt.Sprint(err), c.want) {
				s.t.Errorf("%s: got %v, want %q", c.data, err, c.want)
			}
		}
		s.crashHostOf("pad/p")
		s.must(ann.join(wire.ModeJoinOrCreate, "guarded/g", "pad/p read"))
		s.wantNotes("pad/p")
	})
}

func TestScriptedLookupSeesNothingThatACrashUndoes(t *testing.T) {
	runScript(t, 2, func(s *script) {
		guarded := admittingPuppetKind("guarded", rooms.None(), func(ctx context.Context, a rooms.Applicant) ([]byte, error) {
			if a.User == "ann" {
				return nil, nil
			}
			return nil, a.Lookup(ctx, "pad/p", []byte("read"), nil)
		})
		var seen atomic.Bool
		s.serve(guarded, puppetKind("pad", rooms.Journal(), cues{"read": func(c cue) { seen.Store(len(*c.notes) > 0) }}))
		s.joinAs("ann", "guarded/g")
		writer, bob := s.joinAs("writer", "pad/p"), s.dialAs("bob", client.Config{})
		host := s.hostOf("pad/p")
		s.cut(time.Second, func(from, to string) bool { return from == host.ip && to == storeIP })
		began := time.Now()
		s.background.Go(func() {
			if _, err := writer.ask([]byte("paid")); err != nil {
				s.failf("writer", "%v", err)
			}
		})
		time.Sleep(50 * time.Millisecond)
		s.must(bob.join(wire.ModeJoin, "guarded/g", ""))
		if took := time.Since(began); !seen.Load() || took < time.Second {
			s.t.Errorf("admitted after %v, while the store was out of reach for 1s; the lookup saw the note: %t", took, seen.Load())
		}
		s.background.Wait()
	})
}
