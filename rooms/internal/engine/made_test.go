package engine

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/command"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/wire"
)

// hall is a tally that takes settings and commands.
type hall struct{ tally }

var hallRoutes = []rooms.Route{
	rooms.OnJoin((*hall).Join),
	rooms.OnInput((*hall).Input),
	rooms.OnCommand((*hall).Command),
	rooms.OnConfigure((*hall).Configure),
}

func (a *hall) Configure(_ rooms.Room, settings []byte) error {
	switch string(settings) {
	case "no":
		return rooms.Refuse("no such map")
	case "panic":
		panic("asked for")
	}
	a.state.Got = append(a.state.Got, string(settings))
	return nil
}

func (a *hall) Command(r rooms.Room, data []byte) ([]byte, error) {
	switch string(data) {
	case "panic":
		panic("asked for")
	case "close":
		r.Close("asked for")
	}
	a.state.Got = append(a.state.Got, string(data))
	return []byte(a.state.Got[0]), nil
}

func askedKind(d rooms.Durability) rooms.Kind {
	return rooms.Kind{Name: "asked", New: func() rooms.Handler { return &hall{} }, Routes: hallRoutes, Durability: d, CreatedBy: rooms.Clients}
}

// TestSettingsAreStoredFirst: whoever hears of a room can rely on its settings, whatever becomes of its host. A refused
// room leaves nothing behind.
func TestSettingsAreStoredFirst(t *testing.T) {
	t.Parallel()
	for name, d := range map[string]rooms.Durability{"checkpoint": rooms.Checkpoint(time.Hour), "journal": rooms.Journal()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				store := newMemStore()
				h := start(t, store, "a#1", askedKind(d))
				for _, bad := range []struct {
					settings string
					want     wire.Code
				}{{"no", wire.CodeRefused}, {"panic", wire.CodeRoomBroken}} {
					_, err := h.Create(t.Context(), "asked/a", 0, directory.Made{Settings: []byte(bad.settings)})
					if e := wire.CodeOf(err); err == nil || e.Code != bad.want {
						t.Errorf("settings %q: %v", bad.settings, err)
					}
				}
				made := directory.Made{Settings: []byte("reef"), ID: wire.Instance{1}, OrJoin: true}
				loc, err := h.Create(t.Context(), "asked/a", 0, made)
				if err != nil {
					t.Fatal(err)
				}
				if answer, err := h.Commands.Send(t.Context(), "asked/a", command.Command{ID: wire.Instance{2}, Data: []byte("go")}); err != nil ||
					string(answer) != "reef" {
					t.Errorf("the room answers %q, %v", answer, err)
				}
				h.store.fail(errors.New("the host is dead"))
				next := start(t, store, "b#1", askedKind(d))
				if err := lease.EndAll(t.Context(), next.store, "a#1"); err != nil {
					t.Fatal(err)
				}
				made.Settings = []byte("other")
				if _, err := next.Create(t.Context(), "asked/a", loc.Epoch, made); err != nil {
					t.Fatal(err)
				}
				if answer, err := next.Commands.Send(t.Context(), "asked/a", command.Command{ID: wire.Instance{3}}); err != nil ||
					string(answer) != "reef" {
					t.Errorf("after a crash the room answers %q, %v", answer, err)
				}
				if by, err := next.Commands.MadeBy(t.Context(), "asked/a", made.ID); err != nil || !by {
					t.Errorf("after a crash the room does not know who made it: %v", err)
				}
				if by, err := next.Commands.MadeWith(t.Context(), "asked/a", made.ID, []byte("reef")); err != nil || !by {
					t.Errorf("the request again: %t, %v", by, err)
				}
				if _, err := next.Commands.MadeWith(t.Context(), "asked/a", made.ID, nil); err == nil || wire.CodeOf(err).Code != wire.CodeBadRequest {
					t.Errorf("the request again, without its settings: %v", err)
				}
			})
		})
	}
}

// TestCommandThatFails: its sender hears so, also when it asks again, and the room goes on with others.
func TestCommandThatFails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := start(t, newMemStore(), "a#1", askedKind(rooms.Journal()))
		activate(t, h.Host, "asked/a", wire.ModeJoinOrCreate, 0)
		for range 2 {
			_, err := h.Commands.Send(t.Context(), "asked/a", command.Command{ID: wire.Instance{1}, Data: []byte("panic")})
			if err == nil || wire.CodeOf(err).Code != wire.CodeInputFailed {
				t.Errorf("answered %v", err)
			}
			until(t, "the room is back", func() bool {
				_, err := h.Commands.MadeBy(t.Context(), "asked/a", wire.Instance{1})
				return err == nil
			})
		}
		if _, err := h.Commands.Send(t.Context(), "asked/a", command.Command{ID: wire.Instance{2}, Data: []byte("close")}); err != nil {
			t.Errorf("a command that ends the room: %v", err)
		}
	})
}

// TestCommandsWhileTheStoreIsAway: a room forgets those whose backend no longer waits for the answer.
func TestCommandsWhileTheStoreIsAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := start(t, newMemStore(), "a#1", askedKind(rooms.Checkpoint(time.Second)))
		activate(t, h.Host, "asked/a", wire.ModeJoinOrCreate, 0)
		h.store.fail(errDown)
		for n := range 5 {
			_, err := h.Commands.Send(t.Context(), "asked/a", command.Command{ID: wire.Instance{byte(n + 1)}, Data: []byte("go")})
			if wire.CodeOf(err).Code != wire.CodeTimeout {
				t.Errorf("answered %v", err)
			}
		}
		synctest.Wait()
		if n := len(h.table.find("asked/a").commands); n > 1 {
			t.Errorf("the room still has %d commands", n)
		}
	})
}
