package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/support/localnet"
)

func TestFailedListsRetriesAndDiscards(t *testing.T) {
	for _, tt := range []struct {
		args   string
		status int
		says   string
		asked  string
	}{
		{"k/a", 0, "7   Timer   daily\ufffd[2J", "GET /v1/failed 0"},
		{"k/a", 0, "7 waits for a build that can read it: no place", "GET /v1/failed 0"},
		{"k/a --json", 0, `"method": "Timer"`, "GET /v1/failed 0"},
		{"k/healthy", 0, "k/healthy has no failed calls", "GET /v1/failed 0"},
		{"k/a --retry 7", 0, "retrying 1 call of k/a", "POST /v1/failed/retry 7"},
		{"k/a --force all", 0, "forcing 1 call of k/a", "POST /v1/failed/force 0"},
		{"k/a --discard all", 0, "discarded 1 call of k/a", "POST /v1/failed/discard 0"},
		{"k/a --discard 0", 2, "want all, or an ID", ""},
		{"k/a --retry 7 --discard 7", 1, "either --retry or --discard", ""},
	} {
		t.Run(tt.args, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var asked string
				ops := localnet.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					o := api.CallsOrder{Room: r.URL.Query().Get("room")}
					_ = json.NewDecoder(r.Body).Decode(&o) // a GET has no body
					asked = fmt.Sprint(r.Method, " ", r.URL.Path, " ", o.Call)
					var a api.FailedCalls
					if o.Room == "k/a" {
						a.Calls = []api.FailedCall{{ID: 7, Method: "Timer", Name: "daily\x1b[2J", Failures: 3, Unreadable: "no place"}}
					}
					opshttp.WriteJSON(w, http.StatusOK, a)
				}))
				defer ops.Close()
				var out bytes.Buffer
				args := append([]string{"failed", "--ops", ops.URL}, strings.Fields(tt.args)...)
				status := testProgram("limpet").Run(t.Context(), args, Streams{Out: &out, Err: &out})
				if status != tt.status || asked != tt.asked || !strings.Contains(out.String(), tt.says) {
					t.Errorf("asked %q, status %d, output\n%s\nwant %q, %d, %q", asked, status, &out, tt.asked, tt.status, tt.says)
				}
			})
		})
	}
}

func TestRoomPointsToItsFailedCalls(t *testing.T) {
	since := time.Date(2030, 1, 2, 3, 4, 5, 0, time.Local)
	for _, calls := range [][]api.FailedCall{nil, {{Since: since}, {Since: since.Add(time.Hour)}}} {
		var out bytes.Buffer
		a := api.RoomAnswer{Room: &api.Relayed[api.RoomDetail]{V: api.RoomDetail{Failed: calls}}}
		err := new(opsFlags).printRoom(&out, "k/a", a)
		if says := strings.Contains(out.String(), "since 2030-01-02 03:04:05; see limpet failed"); err != nil || says != (calls != nil) {
			t.Errorf("with %d failed calls: %v\n%s", len(calls), err, &out)
		}
	}
}
