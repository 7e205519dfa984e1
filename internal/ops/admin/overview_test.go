package admin

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/support/wait"
)

func (n *node) overview(t *testing.T) (o api.Overview) {
	t.Helper()
	status, body := n.get(t, "/v1/cluster")
	if status != http.StatusOK {
		t.Fatalf("overview: %d %s", status, body)
	}
	if err := json.Unmarshal([]byte(body), &o); err != nil {
		t.Fatal(err)
	}
	return o
}

func TestOverviewAsksAllNodesAndCountsThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key := tokenFile(t, "the cluster's secret")
		one := startNode(t, "host-1", directory.RoleHost, key)
		two := startNode(t, "host-2", directory.RoleHost, key, one.Members.Addr())
		gate := startNode(t, "gateway-1", directory.RoleGateway, key, one.Members.Addr())
		wait.For(t, "the gateway sees all", func() error {
			if o := gate.overview(t); o.Asked != 3 || o.Answered != 3 || len(o.Rooms) != 2 {
				return fmt.Errorf("overview is %+v", o)
			}
			return nil
		})
		synctest.Wait() // for the checks that a change of the view starts
		o := gate.overview(t)
		if len(o.Gateways) != 1 || len(o.Hosts) != 2 || o.Rooms[1].Room != "chat/host-2" || o.Rooms[1].Epoch != 7 || o.Hosts[0].Members != 2 {
			t.Errorf("overview is %+v", o)
		}
		if w := o.Hosts[1].Warnings; len(w) != 1 || w["clock"] != "an hour behind" || o.Gateways[0].Warnings != nil {
			t.Errorf("warnings are %v and %v", w, o.Gateways[0].Warnings)
		}
		if status, body := one.get(t, "/readyz"); status != http.StatusOK || !strings.Contains(body, `"warnings":{"clock":"an hour behind"}`) {
			t.Errorf("a host with a warning is not ready, or does not warn: %d %s", status, body)
		}
		if err := gate.Joined(); err != nil {
			t.Error(err)
		}
		if err := gate.SomeHost(); err != nil {
			t.Error(err)
		}
		if _, body := gate.get(t, "/v1/status"); !strings.Contains(body, `"node":"`+string(two.ID)) {
			t.Errorf("status is %s", body)
		}
		two.stop()
		wait.For(t, "the node that left is not counted", func() error {
			if o := gate.overview(t); o.Answered != 2 || len(o.Rooms) != 1 {
				return fmt.Errorf("overview is %+v", o)
			}
			return nil
		})
	})
}

func TestReportsFitALink(t *testing.T) {
	rooms := make([]api.RoomReport, api.MaxReportedRooms+5)
	for i := range rooms {
		rooms[i] = api.RoomReport{Room: fmt.Sprintf("chat/%064d", i), Host: strings.Repeat("h", 64), Members: 1,
			Labels: map[string]string{strings.Repeat("k", 64): strings.Repeat("v", 64), "other": strings.Repeat("v", 64)}}
	}
	r := api.NodeReport{Rooms: rooms[:api.MaxReportedRooms], RoomsLeftOff: 5}
	raw, err := encodeReport(r)
	if err != nil {
		t.Fatal(err)
	}
	var back api.NodeReport
	if err := json.Unmarshal(raw, &back); err != nil {
		t.Fatal(err)
	}
	if len(raw) > 2<<20 || len(back.Rooms) == 0 || len(back.Rooms)+back.RoomsLeftOff != len(rooms) {
		t.Errorf("%d bytes, %d rooms, %d left off", len(raw), len(back.Rooms), back.RoomsLeftOff)
	}
}
