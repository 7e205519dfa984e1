package engine

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/claimer"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// door admits whoever knows the word.
type door struct {
	tally
	loads, loaded bool
}

func (d *door) Start(r rooms.Room, _ rooms.Start) {
	if d.loads && rooms.RunTask(r, "load", nil) != nil {
		panic("no task")
	}
}

func (d *door) Done(rooms.Room, rooms.Task, []byte, *rooms.TaskError) { d.loaded = true }

func (d *door) Join(_ rooms.Room, m rooms.Member, _ []byte) error {
	switch {
	case m.User() == "panic":
		panic("asked for")
	case m.User() != "friend" || d.loads && !d.loaded:
		return rooms.Refuse("not you")
	}
	return nil
}

func doorKind(d rooms.Durability) rooms.Kind {
	return rooms.Kind{Name: "door", New: func() rooms.Handler { return &door{} }, Routes: tallyRoutes, Durability: d}
}

const doorRoom = "door/a"

func knock(t *testing.T, h *node, id wire.MemberID, user string) heard {
	t.Helper()
	l := newPipe(h.Host)
	p := newPlayer(l, l.ear, doorRoom, 1, id)
	p.user, p.claims = user, []byte(`{"limpet":{"rooms":["`+doorRoom+`"]}}`) // for rooms that a ticket has created
	return p.attach(t, peer.WhyJoin, wire.Attach{})
}

// createForBackend creates a room that is kept although nobody joins it.
func createForBackend(t *testing.T, h *Host, id wire.RoomID) {
	t.Helper()
	if _, err := h.Create(t.Context(), id, 0, directory.Made{}); err != nil {
		t.Fatal(err)
	}
}

func isStored(t *testing.T, h *node) bool {
	t.Helper()
	last, err := h.admin().LastIncarnation(t.Context(), about(doorRoom))
	if err != nil {
		t.Fatal(err)
	}
	return last.Incarnation != 0 && !last.Ended
}

func forEachDurability(t *testing.T, test func(*testing.T, *node)) {
	for name, d := range map[string]rooms.Durability{
		"none": rooms.None(), "checkpoint": rooms.Checkpoint(time.Second), "journal": rooms.Journal(),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, start(t, newMemStore(), "a#1", doorKind(d))) })
		})
	}
}

func TestRefusedFirstJoinLeavesNothing(t *testing.T) {
	forEachDurability(t, func(t *testing.T, h *node) {
		for _, made := range []directory.Made{{OrJoin: true}, {By: "b#1"}} {
			if made.By == "" {
				activate(t, h.Host, doorRoom, wire.ModeJoinOrCreate, 0)
			} else if _, err := h.Create(t.Context(), doorRoom, 0, made); err != nil {
				t.Fatal(err)
			}
			if got := knock(t, h, 1, "stranger"); got.code != wire.CodeRefused {
				t.Fatalf("the join is answered %v", got)
			}
			if open, _ := h.Open("door", wire.Filter{}, 10); isStored(t, h) || len(open) > 0 {
				t.Errorf("%+v: the room is left behind; open: %v", made, open)
			}
		}
		activate(t, h.Host, doorRoom, wire.ModeCreate, 0)
		knock(t, h, 2, "friend")
		knock(t, h, 3, "stranger")
		if synctest.Wait(); !isStored(t, h) {
			t.Error("a room with a member was deleted")
		}
	})
}

func TestRoomThatNobodyJoinsIsNotKept(t *testing.T) {
	forEachDurability(t, func(t *testing.T, h *node) {
		activate(t, h.Host, doorRoom, wire.ModeJoinOrCreate, 0)
		if time.Sleep(time.Minute); isStored(t, h) {
			t.Error("the room is in the store")
		}
	})
}

func TestFirstJoinThatPanicsLeavesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := start(t, newMemStore(), "a#1", doorKind(rooms.Checkpoint(time.Second)))
		activate(t, h.Host, doorRoom, wire.ModeJoinOrCreate, 0)
		a := peer.Attach{Handle: 1, Member: 1, Generation: 1, Room: doorRoom, User: "panic"}
		newPipe(h.Host).send(peer.KindAttach, a.Append(nil))
		time.Sleep(time.Second)
		if got := knock(t, h, 1, "panic"); got.code != wire.CodeInputFailed || isStored(t, h) {
			t.Errorf("the retry is answered %v; stored: %v", got, isStored(t, h))
		}
	})
}

// Only the copy that created a room knows that it has had no members.
func TestRefusalKeepsOtherRooms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, k := newMemStore(), doorKind(rooms.Checkpoint(time.Hour))
		h := start(t, store, "a#1", k)
		at := activate(t, h.Host, doorRoom, wire.ModeJoinOrCreate, 0)
		knock(t, h, 1, "friend")
		h.store.fail(context.Canceled)
		next := start(t, store, "b#1", k)
		if err := lease.EndAll(t.Context(), next.store, "a#1"); err != nil {
			t.Fatal(err)
		}
		activate(t, next.Host, doorRoom, wire.ModeJoinOrCreate, at.Epoch)
		if knock(t, next, 2, "stranger"); !isStored(t, next) {
			t.Error("a room whose member is about to return was deleted")
		}
	})
	forEachDurability(t, func(t *testing.T, h *node) {
		if _, err := h.Create(t.Context(), doorRoom, 0, directory.Made{ID: wire.Instance{1}}); err != nil {
			t.Fatal(err)
		}
		if knock(t, h, 1, "stranger"); !isStored(t, h) {
			t.Error("the backend's room was deleted")
		}
	})
}

func TestRoomMayRefuseUntilItHasLoaded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := doorKind(rooms.Checkpoint(time.Second))
		k.New = func() rooms.Handler { return &door{loads: true} }
		k.Tasks = map[string]rooms.TaskFunc{"load": func(context.Context, rooms.Task) ([]byte, error) {
			time.Sleep(time.Second)
			return nil, nil
		}}
		h := start(t, newMemStore(), "a#1", k)
		activate(t, h.Host, doorRoom, wire.ModeJoinOrCreate, 0)
		first := knock(t, h, 1, "friend")
		time.Sleep(5 * time.Second)
		if second := knock(t, h, 2, "friend"); first.code != wire.CodeRefused || second.kind != peer.KindAttached {
			t.Errorf("the joins are answered %v, then %v", first, second)
		}
	})
}

func TestOnlyTheBackendCreates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := doorKind(rooms.Checkpoint(time.Second))
		k.CreatedBy = rooms.Backend
		h := start(t, newMemStore(), "a#1", k)
		wantCode(t, h.Host, doorRoom, wire.ModeJoinOrCreate, wire.CodeNoRoom)
		wantCode(t, h.Host, doorRoom, wire.ModeCreate, wire.CodeUnauthorized)
		for text, made := range map[string]directory.Made{"no room is open": {By: "b#1"}, "no such room": {After: 1, OrJoin: true}} {
			if _, err := h.Create(t.Context(), doorRoom, 0, made); err == nil || *wire.CodeOf(err) != *wire.Refuse(wire.CodeNoRoom, text) {
				t.Errorf("%+v: %v", made, err)
			}
		}
		if isStored(t, h) {
			t.Error("a client has created the room")
		}
		if _, err := h.Create(t.Context(), doorRoom, 0, directory.Made{OrJoin: true}); err != nil { // as a transfer does
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // it is unloaded
		activate(t, h.Host, doorRoom, wire.ModeJoinOrCreate, 0)
	})
}

func TestJoinDoesNotStartAHalfCreatedRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, k := newMemStore(), doorKind(rooms.Checkpoint(time.Second))
		k.CreatedBy = rooms.Backend
		h := start(t, store, "a#1", k)
		if res := store.claim(snapshot.ClaimRequest{Room: doorRoom, Mode: wire.ModeCreate, Holder: lease.Released("crashed#1"), Nonce: 1}); res.Err != nil {
			t.Fatal(res.Err)
		}
		wantCode(t, h.Host, doorRoom, wire.ModeJoinOrCreate, wire.CodeNoRoom)
		if _, err := h.Create(t.Context(), doorRoom, 0, directory.Made{ID: wire.Instance{1}}); err != nil {
			t.Fatalf("the backend's retry: %v", err)
		}
	})
}

func TestUnusedRoomIsDeletedAfterAnOutageAndRollback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newMemStore()
		h := start(t, store, "a#1", doorKind(rooms.Checkpoint(time.Hour)))
		rollBack := store.image()
		at := activate(t, h.Host, doorRoom, wire.ModeJoinOrCreate, 0)
		h.store.fail(context.DeadlineExceeded)
		a := peer.Attach{Handle: 1, Member: 1, Generation: 1, Room: doorRoom, User: "stranger"}
		newPipe(h.Host).send(peer.KindAttach, a.Append(nil))
		time.Sleep(10 * time.Second)
		rollBack()
		h.store.fail(nil)
		time.Sleep(5 * time.Second)
		if next := activate(t, h.Host, doorRoom, wire.ModeJoinOrCreate, at.Epoch); next.Incarnation == at.Incarnation {
			t.Error("the unused room was kept")
		}
	})
}

func TestRefusalInARollbackVoidsNoTicket(t *testing.T) {
	for _, lost := range []string{"claim", "tombstone"} {
		t.Run(lost, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := newMemStore()
				h := start(t, store, "a#1", doorKind(rooms.Checkpoint(time.Hour)))
				before := store.Snapshot()
				activate(t, h.Host, doorRoom, wire.ModeJoinOrCreate, 0)
				if lost == "tombstone" {
					before = store.Snapshot()
				}
				if got := knock(t, h, 1, "stranger"); got.code != wire.CodeRefused {
					t.Fatalf("the join is answered %v", got)
				}
				time.Sleep(time.Second)
				store.Rollback(before)
				time.Sleep(5 * time.Second)
				if isStored(t, h) {
					t.Fatal("the unused room is back")
				}
				if _, err := h.Create(t.Context(), doorRoom, 0, directory.Made{After: 1, OrJoin: true}); err != nil {
					t.Errorf("the ticket is answered %v", err)
				}
			})
		})
	}
}

// refuseFirstJoin has a client create the room, with a ticket or without one, and be refused.
func refuseFirstJoin(t *testing.T, h *node, ticket *directory.Made) {
	t.Helper()
	if _, err := h.activate(t.Context(), doorRoom, wire.ModeJoinOrCreate, 0, ticket); err != nil {
		t.Fatal(err)
	}
	got := knock(t, h, 1, "stranger")
	if open, _ := h.Open("door", wire.Filter{}, 10); got.code != wire.CodeRefused || isStored(t, h) || len(open) > 0 {
		t.Fatalf("the join is answered %v; stored: %v; open: %v", got, isStored(t, h), open)
	}
}

func wantVoid(t *testing.T, h *node, ticket directory.Made) {
	t.Helper()
	if _, err := h.Create(t.Context(), doorRoom, 0, ticket); err == nil || wire.CodeOf(err).Code != wire.CodeEnded {
		t.Fatalf("the ticket is answered %v", err)
	}
}

func TestTicketOutlastsRefusalsButNotItsMatch(t *testing.T) {
	forEachDurability(t, func(t *testing.T, h *node) {
		ticket := directory.Made{After: 1, OrJoin: true}
		for range 2 {
			for _, made := range []*directory.Made{nil, nil, &ticket, &ticket, nil} {
				refuseFirstJoin(t, h, made)
			}
			at, err := h.Create(t.Context(), doorRoom, 0, ticket)
			if err != nil {
				t.Fatal(err)
			}
			knock(t, h, 1, "friend")
			if err := h.admin().CloseWithoutCopy(t.Context(), because(doorRoom, "over")); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			for range 2 {
				refuseFirstJoin(t, h, nil)
				wantVoid(t, h, ticket)
			}
			ticket.After = at.Incarnation
		}
	})
}

// The room's tombstone has failed after its mark was stored.
func TestMarkDoesNotApplyToALaterClaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := start(t, newMemStore(), "a#1", doorKind(rooms.Checkpoint(time.Second)))
		createForBackend(t, h.Host, doorRoom)
		l, err := h.claims.LoadLatest(t.Context(), doorRoom)
		if err != nil {
			t.Fatal(err)
		}
		h.claims.MarkUnused(t.Context(), l.Claim, claimer.NeverUsed)
		time.Sleep(time.Minute) // it is unloaded
		activate(t, h.Host, doorRoom, wire.ModeJoin, 0)
		knock(t, h, 1, "friend")
		if err := h.admin().CloseWithoutCopy(t.Context(), because(doorRoom, "over")); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		wantVoid(t, h, directory.Made{After: 1, OrJoin: true})
	})
}

func TestMarksAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := start(t, newMemStore(), "a#1", doorKind(rooms.None()))
		ticket := directory.Made{After: 1, OrJoin: true}
		for range claimer.MaxMarks + 1 {
			refuseFirstJoin(t, h, &ticket)
		}
		wantVoid(t, h, ticket)
	})
}

func TestTicketCreatesItsRoomOnce(t *testing.T) {
	forEachDurability(t, func(t *testing.T, h *node) {
		ticket := directory.Made{After: 1, OrJoin: true}
		at, err := h.Create(t.Context(), doorRoom, 0, ticket)
		if err != nil {
			t.Fatal(err)
		}
		knock(t, h, 1, "friend")
		if again, err := h.Create(t.Context(), doorRoom, 0, ticket); err != nil || again != at {
			t.Fatalf("while it runs: %+v, %v", again, err)
		}
		if err := h.admin().CloseWithoutCopy(t.Context(), because(doorRoom, "over")); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		for _, ticket.OrJoin = range []bool{true, false} {
			if _, err := h.Create(t.Context(), doorRoom, 0, ticket); err == nil || wire.CodeOf(err).Code != wire.CodeEnded {
				t.Errorf("after the close: %v", err)
			}
		}
		if _, err := h.Create(t.Context(), doorRoom, 0, directory.Made{After: at.Incarnation, OrJoin: true}); err != nil {
			t.Fatalf("a ticket from after the close: %v", err)
		}
		l := newPipe(h.Host)
		if got := newPlayer(l, l.ear, doorRoom, 1, 2).attach(t, peer.WhyJoin, wire.Attach{Incarnation: at.Incarnation}); got.code != wire.CodeEnded {
			t.Errorf("a ticket for the first room is answered %v in the second", got)
		}
	})
}
