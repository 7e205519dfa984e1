package sim

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/deletion"
)

func (s *script) stallState(room string) (state stallState) {
	s.must(json.Unmarshal([]byte(s.command(room, `{"type":"Audit"}`)), &state))
	return state
}

// operate sends an operator's command for a room.
func (s *script) operate(route, room string) string {
	return s.request(http.MethodPost, "/v1/"+route, string(mustJSON(api.RoomName{Room: room})))
}

// Ann offers Bob 50 gold. Whichever of them is gone when, the gold ends up with exactly one.
func TestScriptedReturnDuplicatesNoOffer(t *testing.T) {
	runScript(t, 1, func(s *script) {
		s.serveKindsOf(new(repairs))
		for i, c := range []struct {
			steps string
			paid  int
		}{
			{"close:ann accept:bob back:ann", 50},
			{"close:ann decline:bob back:ann", 0},
			{"close:ann back:ann accept:bob", 50},
			{"load:ann close:ann back:ann decline:bob", 0},
			{"load:ann close:ann accept:bob close:bob crash: back:ann back:bob", 50},
			{"close:ann create:ann accept:bob replace:ann", 50},
			{"close:bob load:ann wait: back:bob accept:bob", 0},
			{"load:bob close:bob close:ann back:bob accept:bob back:ann", 0},
			{"archive:bob load:ann wait: unarchive:bob accept:bob", 0},
		} {
			prefix := fmt.Sprint([]string{"stall/", "journaled-stall/"}[i%2], i)
			ann, bob := prefix+"ann", prefix+"bob"
			s.createRoom(ann)
			s.createRoom(bob)
			s.command(ann, fmt.Sprintf(`{"type":"Tender","To":%q,"Gold":50}`, bob))
			var archive api.Aside
			for step := range strings.FieldsSeq("wait: " + c.steps) {
				switch verb, name, _ := strings.Cut(step, ":"); verb {
				case "load":
					s.stallState(prefix + name)
					continue
				case "close":
					s.operate("close", prefix+name)
				case "back":
					s.operate("data/bring-back", prefix+name)
				case "create":
					s.request(http.MethodPost, "/api/v1/rooms", fmt.Sprintf(`{"kind":%q,"name":"%dann"}`, kindOf(ann), i))
				case "replace":
					var page api.CopiesPage
					s.must(json.Unmarshal([]byte(s.operate("data/copies", ann)), &page))
					order := api.BringBackOrder{Room: ann, Copy: page.Rooms[0].Copies[0].Key, Replace: true}
					s.request(http.MethodPost, "/v1/data/bring-back", string(mustJSON(order)))
				case "archive":
					s.must(json.Unmarshal([]byte(s.operate("set-aside", prefix+name)), &archive))
				case "unarchive":
					s.operate("put-back", archive.As)
				case "accept", "decline":
					s.command(bob, fmt.Sprintf(`{"type":"Haggle","Accept":%t}`, verb == "accept"))
				case "crash":
					s.replace(s.hosts[0])
				}
				time.Sleep(8 * time.Second) // the rooms unload
			}
			if a, b := s.stallState(ann), s.stallState(bob); a.Gold != stallGold-c.paid || b.Gold != stallGold+c.paid || a.Open != 0 {
				t.Errorf("%s: Ann has %+v and Bob %+v, want %d paid", c.steps, a, b, c.paid)
			}
		}
	})
}

func TestScriptedDeletedUserDoesNotReturn(t *testing.T) {
	runScript(t, 1, func(s *script) {
		s.serveKindsOf(&deletions{s: s.simulation})
		const locker = "locker/ann"
		s.createRoom(locker)
		s.command(census, `{"type":"EnterCensus","User":"ann"}`)
		var own, global api.Exported
		var archive struct{ As string }
		s.must(json.Unmarshal([]byte(s.operate("data/export", locker)), &own))
		s.must(json.Unmarshal([]byte(s.operate("data/export", census)), &global))
		time.Sleep(8 * time.Second)
		backup := s.store.Snapshot()
		s.must(json.Unmarshal([]byte(s.operate("set-aside", locker)), &archive))
		s.request(http.MethodPost, "/v1/delete-user", `{"user":"ann"}`)

		refused := func(route string, order any) {
			if res := s.callNode(s.gateways[0], http.MethodPost, "/v1/"+route, "", string(mustJSON(order))); !strings.Contains(res.body, "was deleted") {
				t.Errorf("%s is answered %s", route, res)
			}
		}
		refused("put-back", api.RoomOrder{Room: archive.As})
		refused("data/bring-back", api.BringBackOrder{Room: locker, AsOf: own.AsOf()})
		s.request(http.MethodPost, "/api/v1/rooms", `{"kind":"locker","name":"ann"}`)
		refused("data/import", api.ImportOrder{Room: locker, State: own.State, AsOf: own.AsOf(), Force: true})
		refused("data/import", api.ImportOrder{Room: locker, Source: archive.As, State: own.State, AsOf: own.AsOf(), Force: true})

		s.request(http.MethodPost, "/v1/data/import", string(mustJSON(api.ImportOrder{Room: census, State: global.State, AsOf: global.AsOf(), Force: true})))
		if state := s.command(census, `{"type":"Audit"}`); strings.Contains(state, "ann") || !strings.Contains(string(global.State), "ann") {
			t.Errorf("restored from %s, the census has %s", global.State, state)
		}

		s.current(s.hosts[0]).kill()
		records, err := deletion.Export(s.t.Context(), s.store.Store)
		s.must(err)
		s.store.Rollback(backup)
		_, err = deletion.Merge(s.t.Context(), s.store.Store, records)
		s.must(err)
		time.Sleep(time.Minute)
		s.start(s.hosts[0])
		s.awaitReady()
		time.Sleep(10 * time.Second)
		if room, _ := s.store.Room(locker); !room.Closed || strings.Contains(s.command(census, `{"type":"Audit"}`), "ann") {
			t.Error("the restore of the whole store has brought the user back")
		}
	})
}
