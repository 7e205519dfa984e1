package cli

import (
	"bytes"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/support/localnet"
	"github.com/limpet-games/limpet/wire"
)

// savedStore answers as a cluster with two pages of rooms, of which it removes all.
type savedStore struct{ orders []api.SavedRemoval }

func (s *savedStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	next := map[string]string{"": "2"} // after the first page comes the second
	switch r.URL.Path {
	case "/v1/saved/room":
		e := wire.Refuse(wire.CodeNoRoom, "the store has no such room")
		opshttp.WriteError(w, http.StatusNotFound, e.Error())
	case "/v1/saved":
		after := r.URL.Query().Get("after")
		opshttp.WriteJSON(w, http.StatusOK, api.SavedPage{
			Rooms: []api.SavedRoom{{Room: "arena/r" + after, Bytes: int64(2000 + len(after)), Used: time.Unix(1e9, 0)}},
			Kinds: []api.SavedKind{{Kind: "arena", Rooms: 100, Bytes: 1 << 20}}, Next: next[after],
		})
	case "/v1/saved/remove":
		var o api.SavedRemoval
		_ = json.NewDecoder(r.Body).Decode(&o)
		s.orders = append(s.orders, o)
		opshttp.WriteJSON(w, http.StatusOK, api.SavedRemoved{Rooms: 7, Bytes: 7000, Kept: map[string]int64{"a host runs them": 1}, Next: next[o.After]})
	}
}

func TestSavedListsAndRemoves(t *testing.T) {
	month := (30 * 24 * time.Hour).Seconds()
	dry := []api.SavedRemoval{{Kind: "arena", Unused: month, DryRun: true}, {Kind: "arena", Unused: month, DryRun: true, After: "2"}}
	done := []api.SavedRemoval{{Kind: "arena", Unused: month}, {Kind: "arena", Unused: month, After: "2"}}
	for _, tt := range []struct {
		args, typed string
		status      int
		says        []string
		orders      []api.SavedRemoval
	}{
		{"arena --most 1", "", 0, []string{"arena  200    2.0 MiB", "arena/r2", "1 of 200 rooms"}, nil},
		{"arena/r", "", 0, []string{"arena/r2", "2 of 200 rooms"}, nil}, // there is no such room: those that begin so
		{"arena --remove --unused 30d --dry-run", "", 0, []string{"14 rooms would be removed", "2 skipped: a host runs them"}, dry},
		{"arena --remove --unused 30d", "n\n", 1, []string{"remove 14 rooms (13.7 KiB)?", "nothing was removed"}, dry},
		{"arena --remove --unused 30d", "y\n", 0, []string{"14 rooms removed"}, append(slices.Clone(dry), done...)},
		{"arena --remove --unused 720h --yes", "", 0, []string{"14 rooms removed"}, done},
		{"--remove --unused 30d", "", 2, []string{"requires KIND"}, nil},
		{"arena --remove", "", 2, []string{"requires --unused"}, nil},
		{"arena --remove --unused 30", "", 2, []string{"want an age"}, nil},
		{"arena/one --remove --unused 30d", "", 2, []string{"arena/one* for a prefix"}, nil},
		{"arena --yes", "", 2, []string{"require --remove"}, nil},
	} {
		t.Run(tt.args, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var store savedStore
				ops := localnet.NewServer(t, &store)
				defer ops.Close()
				var out bytes.Buffer
				args := append([]string{"saved", "--ops", ops.URL}, strings.Fields(tt.args)...)
				if status := testProgram("limpet").Run(t.Context(), args, Streams{In: strings.NewReader(tt.typed), Out: &out, Err: &out}); status != tt.status {
					t.Errorf("status %d, want %d", status, tt.status)
				}
				for _, want := range tt.says {
					if !strings.Contains(out.String(), want) {
						t.Errorf("want %q in\n%s", want, &out)
					}
				}
				if !slices.Equal(store.orders, tt.orders) {
					t.Errorf("orders %+v\nwant %+v", store.orders, tt.orders)
				}
			})
		})
	}
}

func TestFailedRemovalReportsOnlyRoomsThatWereRemoved(t *testing.T) {
	for pages, want := range []string{"store is down\n", "store is down; 7 rooms were already removed\n"} {
		synctest.Test(t, func(t *testing.T) {
			var store savedStore
			ops := localnet.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if len(store.orders) == pages {
					opshttp.WriteError(w, http.StatusInternalServerError, "store is down")
					return
				}
				store.ServeHTTP(w, r)
			}))
			defer ops.Close()
			status, _, errOut := say("saved", "arena", "--remove", "--unused", "30d", "--yes", "--ops", ops.URL)
			if status != 1 || !strings.HasSuffix(errOut, want) {
				t.Errorf("after %d pages: status %d, stderr %q; want %q", pages, status, errOut, want)
			}
		})
	}
}
