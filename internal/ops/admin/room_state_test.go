package admin

import (
	"context"
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

type cards struct {
	Turn int
	Hand rooms.Own[string]
}

// ShownState answers for a table at which member 7 has a card.
func (h *fakeHost) ShownState(_ context.Context, o api.RoomOrder) (a api.ShownState, err error) {
	if strings.HasSuffix(o.Room, ".0") {
		return a, nil // it shows nothing
	}
	plan, err := statesync.NewPlan(reflect.TypeFor[*cards](), false)
	if err != nil {
		return a, err
	}
	s := statesync.NewShadow(plan, nil)
	if err := s.Compare(&cards{3, rooms.Own[string]{7: "ace"}}); err != nil {
		return a, err
	}
	if o.Member != 0 && o.Member != 7 {
		return a, wire.Refuse(wire.CodeBadRequest, "the room has no such member")
	}
	if o.Member != 0 {
		a.State = s.AppendAlone(nil, &statesync.Member{ID: o.Member}, statesync.Eye{})
	}
	a.State = append(a.State, s.Whole()...)
	a.Sent, a.Fields = 100, []api.FieldShare{{Field: "turn", Share: 0.5}}
	return a, nil
}

// TestRoomState asks a gateway, which asks the room's host.
func TestRoomState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key := tokenFile(t, "the cluster's secret")
		one := startNode(t, "host-2", directory.RoleHost, key)
		gate := startNode(t, "gateway-1", directory.RoleGateway, key, one.Members.Addr())
		wait.For(t, "the gateway sees the host", func() error {
			if n := len(gate.Members.View().Hosts); n != 1 {
				return fmt.Errorf("%d hosts", n)
			}
			return nil
		})
		for path, want := range map[string]string{
			"/v1/room/state?room=chat/host-2.1":                   `200 {"room":"chat/host-2.1","state":{"turn":3},"sent":100,"fields":[{"field":"turn","share":0.5}]}`,
			"/v1/room/state?room=chat/host-2.1&member=7":          `200 {"room":"chat/host-2.1","state":{"turn":3},"sent":100,"fields":[{"field":"turn","share":0.5}]}`,
			"/v1/room/state/member?room=chat/host-2.1&member=7":   `200 {"room":"chat/host-2.1","member":7,"state":{"turn":3,"hand":"ace"},"sent":100,"fields":[{"field":"turn","share":0.5}]}`,
			"/v1/room/state?room=chat/host-2.0":                   `200 {"room":"chat/host-2.0","state":null,"sent":0,"fields":[]}`,
			"/v1/room/state/member?room=chat/host-2.1&member=8":   `400 {"error":"call host-2: bad_request: the room has no such member"}`,
			"/v1/room/state/member?room=chat/host-2.1":            `400 {"error":"bad_request: member: want a member ID, as in the room's member list"}`,
			"/v1/room/state/member?room=chat/host-2.1&member=ann": `400 `,
			"/v1/room/state?room=chat/none":                       `404 `,
		} {
			status, answer := gate.request(t, http.MethodGet, path, "")
			if got := fmt.Sprint(status, " ", strings.TrimSpace(answer)); got != want && (!strings.HasSuffix(want, " ") || !strings.HasPrefix(got, want)) {
				t.Errorf("%s\n got %s\nwant %s", path, got, want)
			}
		}
	})
}

func TestHostsAuditNoReadsOfARoom(t *testing.T) {
	for _, c := range []struct {
		op, body string
		want     bool
	}{
		{"room", `{"room":"chat/a"}`, false},
		{"shown_state", `{"room":"chat/a"}`, false},
		{"shown_state", `{"room":"chat/a","member":7}`, true},
		{"close", `{"room":"chat/a"}`, true},
	} {
		if got := (forwardedCall{Op: c.op, Body: []byte(c.body)}).audited(); got != c.want {
			t.Errorf("%s %s: audited is %t", c.op, c.body, got)
		}
	}
}
