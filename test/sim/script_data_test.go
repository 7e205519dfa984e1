package sim

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
)

// A global room keeps a deletion from finishing, until all hosts have crashed.
func TestScriptedDeletionSurvivesCrashes(t *testing.T) {
	runScript(t, 2, func(s *script) {
		w := &deletions{s: s.simulation, durability: rooms.Checkpoint(time.Second)}
		w.refuses.Store(true)
		s.serveKindsOf(w)
		s.createRoom("locker/ann")
		s.command(census, `{"type":"EnterCensus","User":"ann"}`)
		if got := s.request(http.MethodPost, "/v1/delete-user", `{"user":"ann"}`); !strings.Contains(got, "census/main: not now") {
			t.Errorf("the deletion was answered %s, want it to wait", got)
		}
		time.Sleep(6 * time.Minute)
		if p := s.problem("deletion_overdue"); !strings.Contains(string(mustJSON(p)), "not now") {
			t.Errorf("the problem is %s", mustJSON(p))
		}
		for _, n := range s.hosts {
			s.current(n).kill()
		}
		w.refuses.Store(false)
		for _, n := range s.hosts {
			s.start(n)
		}
		time.Sleep(time.Minute)
		if got := s.command(census, `{"type":"Audit"}`); !strings.Contains(got, `"Users":{},"Inherited":1`) {
			t.Errorf("the census has %s, want no user, and one message from the deleted room", got)
		}
	})
}

// The room hands on an item while its import waits for the store.
func TestScriptedImportSeesLateChange(t *testing.T) {
	runScript(t, 1, func(s *script) {
		s.serve(crateKind(s.simulation, "crate", rooms.Checkpoint(time.Second)))
		s.createRoom("crate/a")
		s.createRoom("crate/b")
		var old api.Exported
		s.data(s.r, "export", api.ExportOrder{Room: "crate/a"}, &old)
		order := api.ImportOrder{Room: "crate/a", Revision: old.Revision, State: []byte(strings.Replace(string(old.State), `""`, `"new"`, 1))}
		s.background.Go(func() { s.outage(s.r, 300*time.Millisecond) })
		s.background.Go(func() {
			time.Sleep(100 * time.Millisecond)
			s.callNode(s.hosts[0], http.MethodPost, commandPath("crate/a"), "", `{"type":"Hand","To":"crate/b"}`)
		})
		time.Sleep(time.Nanosecond)
		res := s.callNode(s.hosts[0], http.MethodPost, "/v1/data/import", "", string(mustJSON(order)))
		s.background.Wait()
		if got := s.command("crate/a", `{"type":"Audit"}`); !strings.Contains(res.body, "has changed") || strings.Contains(got, "axe") {
			t.Errorf("the import was answered %s, and the room has %s", res, got)
		}
	})
}

// The import's new claim reaches the store before the host checks its claims. The room must not stop for it, because only its
// memory has a change that the store has lost.
func TestScriptedImportInARollback(t *testing.T) {
	for _, d := range []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()} {
		runScript(t, 1, func(s *script) {
			s.serve(crateKind(s.simulation, "crate", d))
			s.createRoom("crate/a")
			s.createRoom("crate/b")
			before := s.replicate()
			s.command("crate/a", `{"type":"Hand","To":"crate/b"}`)
			time.Sleep(100 * time.Millisecond)
			s.background.Go(func() {
				time.Sleep(50 * time.Millisecond)
				s.callNode(s.hosts[0], http.MethodPost, "/v1/data/import", "", `{"room":"crate/b","field":"Label","force":true,"state":"new"}`)
			})
			checked := s.at("hold.before", func(*process) { time.Sleep(900 * time.Millisecond) })
			s.failOverAfter(before, 3*time.Second)
			checked()
			time.Sleep(repairTime)
			if got := s.command("crate/b", `{"type":"Audit"}`); !strings.Contains(got, "a-axe") {
				t.Errorf("the room has %s, and has lost the axe", got)
			}
		})
	}
}

// The copy that an import keeps is no sign of lost data.
func TestScriptedImportKeepsQuietCopies(t *testing.T) {
	runScript(t, 1, func(s *script) {
		s.serve(crateKind(s.simulation, "crate", rooms.Journal()))
		s.createRoom("crate/a")
		for _, label := range []string{"one", "two", "three"} {
			s.request(http.MethodPost, "/v1/data/import", `{"room":"crate/a","field":"Label","force":true,"state":"`+label+`"}`)
		}
		time.Sleep(70 * time.Second) // until the first sweep
		kept := s.request(http.MethodPost, "/v1/data/export", `{"room":"crate/a","field":"Label","from":"import"}`)
		copies := s.copiesOf(s.r, "crate/a", api.CauseEdit)
		if p := s.problem("originals_kept"); p.Count > 0 || !strings.Contains(kept, `"two"`) || len(copies) != 3 {
			t.Errorf("the hint is %s, the previous state %s, and the copies are %s", mustJSON(p), kept, mustJSON(copies))
		}
	})
}

func TestScriptedImportHealsAPanickingCommand(t *testing.T) {
	runScript(t, 1, func(s *script) {
		s.serve(crateKind(s.simulation, "crate", rooms.Journal()))
		s.createRoom("crate/a")
		s.createRoom("crate/b")
		for _, step := range []struct{ label, want string }{{"cursed", "failed on this command"}, {"healed", "200"}} {
			s.request(http.MethodPost, "/v1/data/import", `{"room":"crate/a","field":"Label","force":true,"state":"`+step.label+`"}`)
			var res response
			for range 4 {
				res = s.call(s.r, http.MethodPost, commandPath("crate/a"), "", `{"type":"Hand","To":"crate/b"}`)
			}
			if !strings.Contains(res.String(), step.want) {
				t.Errorf("the %s room responds with %s", step.label, res)
			}
		}
	})
}

// An import gives a room a state on which its code keeps failing.
func TestScriptedImportRepairsBrokenRoom(t *testing.T) {
	for _, d := range []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()} {
		runScript(t, 2, func(s *script) {
			const hand = `{"type":"Hand","To":"crate/b"}`
			var frail atomic.Bool
			kind := crateKind(s.simulation, "crate", d)
			kind.New = func() rooms.Handler {
				return &crate{s: s.simulation, state: crateState{Items: map[string]int{}}, frail: frail.Load()}
			}
			s.serve(kind)
			s.createRoom("crate/a")
			s.createRoom("crate/b")
			s.request(http.MethodPost, "/v1/data/import", `{"room":"crate/a","field":"Label","force":true,"state":"cursed"}`)
			s.command("crate/b", `{"type":"Hand","To":"crate/a"}`)
			time.Sleep(100 * time.Millisecond)
			frail.Store(true)
			var res response
			for range 6 {
				res = s.call(s.r, http.MethodPost, commandPath("crate/a"), "", hand)
			}
			if !strings.Contains(res.body, "room_broken") {
				t.Fatalf("the room is not broken: %s", res)
			}
			frail.Store(false) // the export of a journaled room calls Start
			var now api.Exported
			s.data(s.r, "export", api.ExportOrder{Room: "crate/a", Field: "Label"}, &now)
			s.request(http.MethodPost, "/v1/data/import", string(mustJSON(api.ImportOrder{Room: "crate/a", Field: "Label", Revision: now.Revision, State: []byte(`""`)})))
			s.replace(s.hostAfter(s.hosts[0])) // which knows the failures only from the store
			s.command("crate/a", hand)
			time.Sleep(15 * time.Second)
			a, b := s.command("crate/a", `{"type":"Audit"}`), s.command("crate/b", `{"type":"Audit"}`)
			if a != `{"Items":{"a-bow":1,"b-axe":1},"Label":"","Handed":0}` || b != `{"Items":{"a-axe":1,"b-bow":1},"Label":"","Handed":0}` {
				t.Errorf("the rooms have %s and %s", a, b)
			}
		})
	}
}

// depot has a task, an alarm and a transfer on the way when its label is imported. The label "hang" blocks its Start.
type depot struct {
	rooms.Base
	release <-chan struct{} `cbor:"-"`
	state   struct {
		Label string
		Done  []string
	}
}

var depotRoutes = []rooms.Route{rooms.OnCommand((*depot).Command)}

func (d *depot) State() any { return &d.state }

func (d *depot) Start(rooms.Room, rooms.Start) {
	if d.state.Label == "hang" {
		<-d.release
	}
}

func (d *depot) Command(r rooms.Room, data []byte) ([]byte, error) {
	if string(data) != "1" {
		return mustJSON(d.state), nil
	}
	return nil, errors.Join(rooms.RunTask(r, "slow", nil), rooms.SetAlarm(r, "alarm", r.Now().Add(10*time.Second)),
		rooms.Transfer(r, rooms.To{Kind: "gate", Name: "b"}, slices.Collect(r.Members)...))
}

func (d *depot) Done(_ rooms.Room, t rooms.Task, _ []byte, _ *rooms.TaskError) { d.note(t.Name) }
func (d *depot) Timer(_ rooms.Room, name string)                               { d.note(name) }
func (d *depot) TransferDone(_ rooms.Room, t rooms.TransferResult) {
	d.note(fmt.Sprint("transfer ", t.Err))
}
func (d *depot) note(what string) { d.state.Done = append(d.state.Done, what) }

// startDepot returns the player of depot/a, which has begun its work.
func (s *script) startDepot(d rooms.Durability, release <-chan struct{}) *tab {
	wait := func(ctx context.Context, d time.Duration) ([]byte, error) { retry.Sleep(ctx, d); return nil, ctx.Err() }
	s.serve(rooms.Kind{
		Name: "depot", Durability: d, Grace: longGrace, New: func() rooms.Handler { return &depot{release: release} }, Routes: depotRoutes,
		Tasks: map[string]rooms.TaskFunc{"slow": func(ctx context.Context, _ rooms.Task) ([]byte, error) { return wait(ctx, 5*time.Second) }},
	}, rooms.Kind{
		Name: "gate", New: func() rooms.Handler { return new(depot) },
		Routes: append([]rooms.Route{rooms.OnAdmit(func(ctx context.Context, _ rooms.Applicant) ([]byte, error) { return wait(ctx, time.Second) }, admitAll)}, depotRoutes...),
	})
	t, err := s.newPlayer("ann").open("depot/a", nil, nil, nil)
	s.must(err)
	s.command("depot/a", "1")
	return t
}

const importLabel = `{"room":"depot/a","field":"Label","force":true,"state":%q}`

func TestScriptedImportKeepsWorkInProgress(t *testing.T) {
	for _, d := range []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()} {
		runScript(t, 2, func(s *script) {
			defer s.startDepot(d, nil).Close()
			s.request(http.MethodPost, "/v1/data/import", fmt.Sprintf(importLabel, "new"))
			time.Sleep(20 * time.Second)
			if got := s.command("depot/a", "0"); got != `{"Label":"new","Done":["transfer \u003cnil\u003e","slow","alarm"]}` {
				t.Errorf("the room has %s", got)
			}
		})
	}
}

func TestScriptedImportThatHangsChangesNothing(t *testing.T) {
	for _, d := range []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()} {
		runScript(t, 2, func(s *script) {
			release := make(chan struct{})
			defer close(release)
			defer s.startDepot(d, release).Close()
			res := s.callNode(s.hosts[0], http.MethodPost, "/v1/data/import", "", fmt.Sprintf(importLabel, "hang"))
			time.Sleep(time.Minute)
			if got := s.command("depot/a", "0"); !strings.Contains(res.body, "nothing has changed") || !strings.Contains(got, `"Label":""`) ||
				strings.Count(got, "slow") != 1 {
				t.Errorf("the import was answered %s, and the room has %s", res, got)
			}
		})
	}
}

// The store loses a whole deletion. The room's host repeats its close anyway, but only repeating the deletion brings back the
// record that keeps a restore from undoing it.
func TestScriptedDeletionSurvivesARollback(t *testing.T) {
	runScript(t, 2, func(s *script) {
		s.serveKindsOf(&deletions{s: s.simulation, durability: rooms.Journal()})
		s.createRoom("locker/ann")
		s.request(http.MethodPost, "/v1/data/import", `{"room":"locker/ann","field":"Secret","force":true,"state":"edited"}`)
		time.Sleep(5 * time.Second)
		replica := s.replicate()
		s.request(http.MethodPost, "/v1/delete-user", `{"user":"ann"}`)
		s.failOver(replica)
		time.Sleep(4 * time.Minute)
		if got := s.request(http.MethodPost, "/v1/data/scan", `{"mentions":"ann"}`); strings.Contains(got, "locker") {
			t.Errorf("the user is still in %s", got)
		}
		back := mustJSON(api.BringBackOrder{Room: "locker/ann", AsOf: api.UnknownAge})
		if res := s.retry(s.r, http.MethodPost, "/v1/data/bring-back", "", string(back)); res.ok() || !strings.Contains(res.body, "deleted") {
			t.Errorf("a restore of the deleted user was answered %s", res)
		}
		if left, err := s.store.Table(s.t.Context(), "deletions", 0); err != nil || len(left.Rows) > 0 {
			t.Errorf("the table of deletions has %q, %v", left.Rows, err)
		}
	})
}
