package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/backend"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

const backendPrefix = "/api/v1"

// fakeFinder has every room at the last host by name, unless that is where it was not found.
type fakeFinder struct{ c *daemon.Cluster }

func (f *fakeFinder) Forget(wire.RoomID, wire.Epoch) {}

func (f *fakeFinder) Resolve(_ context.Context, q directory.Request) (at directory.Location, err error) {
	if q.Room == "chat/none" {
		return at, wire.Refuse(wire.CodeNoRoom, "no such room")
	}
	if q.Make != nil && string(q.Make.Settings) == `"bad"` {
		return at, wire.Refuse(wire.CodeRefused, "no such map")
	}
	hosts := slices.Clone(f.c.Members.View().Hosts)
	slices.SortFunc(hosts, func(a, b *directory.Node) int { return strings.Compare(string(b.ID), string(a.ID)) })
	for _, n := range hosts {
		if n.ID != q.Not {
			return directory.Location{Room: q.Room, Node: n.ID, Addr: n.Link, Epoch: q.After + 1}, nil
		}
	}
	return at, wire.Refuse(wire.CodeUnavailable, "no host")
}

func (h *fakeHost) MadeBy(_ context.Context, q api.MadeByOrder) (bool, error) {
	return q.Room != "chat/taken", nil
}

func (h *fakeHost) Room(_ context.Context, o api.RoomOrder) (d api.RoomDetail, err error) {
	d.Room, d.Members, d.Max = wire.RoomID(o.Room), 1, 4
	d.Roll = []api.MemberInfo{{ID: 7, User: "ann", Connected: true}}
	return d, nil
}

func (h *fakeHost) LiveRooms(_ context.Context, o api.ListOrder) (api.RoomList, error) {
	var all []api.RoomInfo
	for i := range 3 {
		all = append(all, api.RoomInfo{Room: wire.RoomID(fmt.Sprintf("chat/%d.%s", i, h.name)), Epoch: 1,
			Labels: map[string]string{"n": fmt.Sprint(i)}})
	}
	all = append(all, api.RoomInfo{Room: "chat/moving", Epoch: wire.Epoch(len(h.name)), Members: len(h.name)})
	has := uint64(len(all))
	all = slices.DeleteFunc(all, func(r api.RoomInfo) bool { return !o.Wants(r.Room, r.Labels) })
	return api.RoomList{Rooms: all[:min(len(all), o.Most)], More: len(all) > o.Most, Has: has}, nil
}

func (h *fakeHost) Command(_ context.Context, q api.CommandOrder) ([]byte, error) {
	h.note("command", string(q.Data))
	switch string(q.Data) {
	case "moved":
		if strings.HasPrefix(h.name, "b") {
			return nil, wire.Refuse(wire.CodeNoRoom, "no such room here")
		}
	case "lost":
		return nil, wire.Refuse(wire.CodeTimeout, "the host stopped")
	case "old":
		return nil, reason.RefuseFor(reason.NoSuchCommand, "backend_command")
	case "fail":
		return nil, wire.Refuse(wire.CodeInputFailed, "the room's code failed")
	}
	return q.Data, nil
}

// TestBackendAPI asks a gateway, which has no rooms.
func TestBackendAPI(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key := tokenFile(t, "0123456789abcdef0123456789abcdef")
		a := startNode(t, "a-host", directory.RoleHost, key)
		b := startNode(t, "b-host-2", directory.RoleHost, key, a.Members.Addr())
		g := startNode(t, "gate", directory.RoleGateway, key, a.Members.Addr())
		wait.For(t, "the gateway sees both hosts", func() error {
			if n := len(g.Members.View().Hosts); n != 2 {
				return fmt.Errorf("it sees %d", n)
			}
			return nil
		})
		spec := describe(t, g)
		for _, c := range []struct {
			request, path, body string
			status              int
			answer              string // a part of it
		}{
			{"POST /rooms", "", `{"kind":"chat","name":"x","settings":{"map":"reef"}}`, 201, `{"kind":"chat","name":"x","members":1,`},
			{"POST /rooms", "", `{"kind":"chat"}`, 201, `"kind":"chat"`},
			{"POST /rooms", "", `{"kind":"chat","name":"taken"}`, 409, `"code":"room_exists"`},
			{"POST /rooms", "", `{"kind":"chat","settings":"bad"}`, 422, `"detail":"no such map"`},
			{"POST /rooms", "", `{"kind":"chat","colour":"red"}`, 400, `unknown field \"colour\"`},
			{"POST /rooms", "", `{"kind":"Chat"}`, 400, `"code":"bad_request"`},
			{"POST /rooms", "", `{"kind":"chat","settings":"` + strings.Repeat("x", 120_000) + `"}`, 413, `"code":"too_big"`},
			{"GET /rooms/{kind}/{name}", "/rooms/chat/x", "", 200, `"roll":[{"member":7,"user":"ann","connected":true}],"state":{"turn":3`},
			{"GET /rooms/{kind}/{name}", "/rooms/chat/none", "", 404, `{"status":404,"title":"Not Found","code":"no_room","detail":"no such room"}`},
			{"GET /rooms/{kind}/{name}", "/rooms/chat/x%20y", "", 400, `"code":"bad_request"`},
			{"DELETE /rooms/{kind}/{name}", "/rooms/chat/b-host-2.0?reason=over", "", 204, ""},
			{"DELETE /rooms/{kind}/{name}", "/rooms/chat/none", "", 404, `"code":"no_room"`},
			{"POST /rooms/{kind}/{name}/commands", "/rooms/chat/x/commands", "hello", 200, "hello"},
			{"POST /rooms/{kind}/{name}/commands", "/rooms/chat/x/commands", "moved", 200, "moved"},
			{"POST /rooms/{kind}/{name}/commands", "/rooms/chat/x/commands", "lost", 504, `"code":"timeout"`},
			{"POST /rooms/{kind}/{name}/commands", "/rooms/chat/x/commands", "fail", 500, `"code":"input_failed"`},
			{"POST /rooms/{kind}/{name}/commands", "/rooms/chat/x/commands", "old", 503, "finish the rollout"},
			{"POST /rooms/{kind}/{name}/commands", "/rooms/chat/x/commands", strings.Repeat("x", 65537), 413, `"code":"too_big"`},
			{"POST /rooms/{kind}/{name}/tickets", "/rooms/chat/x/tickets", `{"user":"ann","seat":"red"}`, 201, `"ticket":"ticket.`},
			{"POST /rooms/{kind}/{name}/tickets", "/rooms/chat/x/tickets", `{"user":""}`, 400, "user: want"},
			{"POST /rooms/{kind}/{name}/tickets", "/rooms/chat/x/tickets", `{"user":"a","data":"` + strings.Repeat("x", 3000) + `"}`, 413, `"code":"too_big"`},
			{"GET /rooms", "/rooms?limit=many", "", 400, "want a number"},
			{"GET /rooms", "/rooms?colour=red", "", 400, `unknown parameter`},
			{"GET /rooms", "/rooms?kind=chat&label=n=1", "", 200, `"asked":2,"answered":2`},
		} {
			method, path, _ := strings.Cut(c.request, " ")
			if c.path == "" {
				c.path = path
			}
			status, answer := g.request(t, method, backendPrefix+c.path, c.body)
			if status != c.status || !strings.Contains(answer, c.answer) {
				t.Errorf("%s %.60s: %d %.200s, want %d %s", c.path, c.body, status, answer, c.status, c.answer)
			}
			if spec.at(spec.doc, "paths", path, strings.ToLower(method), "responses", fmt.Sprint(status)) == nil {
				t.Errorf("%s responds with status %d, which is not described", c.request, status)
			}
		}
		if got := slices.Concat(a.host.noted(), b.host.noted()); !slices.Contains(got, "close chat/b-host-2.0") {
			t.Errorf("the hosts were ordered %q", got)
		}
		if status, answer := g.get(t, "/api/v1/room"); status != http.StatusNotFound || !strings.Contains(answer, "no_such_request") {
			t.Errorf("a path that is none: %d %s", status, answer)
		}
		var names []string
		for after := ""; ; {
			_, answer := g.get(t, backendPrefix+"/rooms?limit=2&after="+after)
			var p backend.RoomPage
			if err := json.Unmarshal([]byte(answer), &p); err != nil {
				t.Fatal(err)
			}
			for _, r := range p.Rooms {
				if names = append(names, r.Name); r.Name == "moving" && r.Members != len("b-host-2") {
					t.Errorf("a room that moves is shown where it was: %+v", r)
				}
			}
			if after = p.Next; after == "" {
				break
			}
		}
		if want := "0.a-host 0.b-host-2 1.a-host 1.b-host-2 2.a-host 2.b-host-2 moving"; strings.Join(names, " ") != want {
			t.Errorf("the pages have %v", names)
		}
	})
}
