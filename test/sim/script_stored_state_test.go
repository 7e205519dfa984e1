package sim

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/test/support/memstore"
)

// visitorBook is a room whose commands are names. It responds with all of them, and shows the last as a label.
type visitorBook struct {
	rooms.Base
	state struct {
		Count int
		Names []string
	}
}

func (b *visitorBook) State() any { return &b.state }

func (b *visitorBook) Command(r rooms.Room, name []byte) ([]byte, error) {
	b.state.Count++
	b.state.Names = append(b.state.Names, string(name))
	r.SetLabels(map[string]string{"last": string(name)})
	return []byte(strings.Join(b.state.Names, " ")), nil
}

func (s *script) serveBooks(d rooms.Durability) {
	s.serve(rooms.Kind{Name: "book", Durability: d, EmptyAfter: time.Hour, New: func() rooms.Handler { return &visitorBook{} }, Routes: []rooms.Route{rooms.OnCommand((*visitorBook).Command)}})
}

func (s *script) createBook(room string, names ...string) {
	s.createRoom(room)
	for _, name := range names {
		s.command(room, name)
	}
}

// wantBook adds a name to a book, and checks those before it.
func (s *script) wantBook(room, names string) {
	s.t.Helper()
	if got := s.command(room, "end"); got != names+" end" {
		s.t.Errorf("%s has %q, want %q", room, got, names+" end")
	}
}

func (s *script) exported(o api.ExportOrder) (e api.Exported) {
	s.t.Helper()
	s.must(json.Unmarshal([]byte(s.request(http.MethodPost, "/v1/data/export", string(mustJSON(o)))), &e))
	return e
}

func flipLastBit(data []byte) []byte {
	data = bytes.Clone(data)
	data[len(data)-1] ^= 1
	return data
}

// Once its loss is accepted, a room starts from what precedes the damage, also if its host crashes during the repair.
// Without an earlier checkpoint, it does not start.
func TestScriptedDamagedCheckpoints(t *testing.T) {
	runScript(t, 1, func(s *script) {
		s.serveBooks(rooms.Checkpoint(time.Minute))
		s.createBook("book/a", "ann", "bob")
		s.createBook("book/b", "ann")
		s.replace(s.hosts[0])
		s.store.Edit("book/a", func(r *memstore.Room) { r.Data = flipLastBit(r.Data) })
		s.store.Edit("book/b", func(r *memstore.Room) { r.Data, r.Previous = flipLastBit(r.Data), nil })
		if res := s.call(s.r, http.MethodPost, commandPath("book/a"), "", "early"); !strings.Contains(res.body, "room_broken") {
			s.t.Errorf("a room with a damaged checkpoint answers %s", res)
		}
		s.acceptLoss()
		time.Sleep(10 * time.Second) // until the host tries the room again
		crashed := s.at("restore.loaded", (*process).kill)
		s.callNode(s.hosts[0], http.MethodPost, commandPath("book/a"), "", "lost")
		crashed()
		s.replace(s.hosts[0])
		s.wantBook("book/a", "ann")
		for range 2 {
			if res := s.call(s.r, http.MethodPost, commandPath("book/b"), "", "bob"); !strings.Contains(res.body, "room_broken") {
				s.t.Errorf("a room without an intact checkpoint answers %s", res)
			}
		}
	})
}

// A room whose checkpoints are too large tells its members, stays where it is, and loses nothing once they fit.
func TestScriptedStoreRejectsCheckpoints(t *testing.T) {
	runScript(t, 2, func(s *script) {
		s.serve(turnstileKinds...)
		c := s.newCommuter("turnstile/a")
		defer c.Close()
		s.moveTo("turnstile/a", s.hosts[0])
		s.store.SetMaxBytes(1)
		c.pass()
		if !eventually(settleTime, c.unsaved.Load) {
			s.t.Error("the player is not told that its input is unsaved")
		}
		if res := s.call(s.r, http.MethodPost, "/v1/move", "", `{"room":"turnstile/a","to":"host-2"}`); res.ok() {
			s.t.Errorf("a migration is answered %s", res)
		}
		s.store.SetMaxBytes(1 << 20)
		if !eventually(time.Minute, func() bool { return !c.unsaved.Load() }) {
			s.t.Error("the player is not told that saving has resumed")
		}
		commuters{c}.wantUndisturbed()
		s.replace(s.hosts[0])
		c.pass()
	})
}

// Scans and exports see what only the journals of a crashed host have, and take neither damage nor an outage for absence.
func TestScriptedScansAfterACrash(t *testing.T) {
	runScript(t, 1, func(s *script) {
		s.serveBooks(rooms.Journal())
		s.createBook("book/damaged", "ann")
		time.Sleep(2 * rooms.JournalCheckpoints)
		s.createBook("book/a", "bob", "ann")
		s.createBook("book/b", "joanna")
		s.replace(s.hosts[0])
		s.store.Edit("book/damaged", func(r *memstore.Room) { r.Data = flipLastBit(r.Data) })
		s.store.latency.Store(int64(600 * time.Millisecond)) // a page ends after a second
		for _, order := range []api.ScanOrder{{Mentions: "ann"}, {Kind: "book", Where: "state.Count > 1", States: true}} {
			if found, failed := s.scanStore(order); found != "[book/a]" || failed != "[book/damaged]" {
				s.t.Errorf("the scan %+v finds %s, and fails on %s", order, found, failed)
			}
		}
		s.store.latency.Store(0)
		stored, _ := s.store.Room("book/a")
		backup := &api.StoredCopy{Claim: stored.Claim, Data: stored.Data, Journal: stored.Journal}
		for _, order := range []api.ExportOrder{{From: api.FromStore}, {Backup: backup}} {
			order.Room, order.Field = "book/a", "Count"
			if got := s.exported(order); string(got.State) != "2" {
				s.t.Errorf("the export from %q counts %s names, want 2", order.From, got.State)
			}
		}
		wantFailure := func(route string, order any) {
			if res := s.data(s.r, route, order, new(any)); res.ok() || res.status == http.StatusNotFound {
				s.t.Errorf("the %s %+v is answered %s", route, order, res)
			}
		}
		wantFailure("export", api.ExportOrder{Room: "book/damaged", From: api.FromStore})
		s.store.outages.Add(1)
		wantFailure("scan", api.ScanOrder{Kind: "book"})
		wantFailure("export", api.ExportOrder{Room: "book/a", From: api.FromStore})
		wantFailure("export", api.ExportOrder{Room: "book/a", From: api.FromImport})
	})
}

// scanStore returns the rooms on all pages of a scan.
func (s *script) scanStore(order api.ScanOrder) (found, failed string) {
	var good, bad []string
	for {
		var page api.ScanPage
		s.must(json.Unmarshal([]byte(s.request(http.MethodPost, "/v1/data/scan", string(mustJSON(order)))), &page))
		for _, r := range page.Rooms {
			good = append(good, r.Room)
		}
		for _, r := range page.Failed {
			bad = append(bad, r.Room)
		}
		if page.Next == "" {
			return fmt.Sprint(good), fmt.Sprint(bad)
		}
		order.After = page.Next
	}
}

// The backend's list never shows a change of a journaled room that a crash could take back.
func TestScriptedBackendListsOnlyDurableLabels(t *testing.T) {
	runScript(t, 1, func(s *script) {
		s.serveBooks(rooms.Journal())
		s.createBook("book/a", "ann")
		wantLast := func(name string) {
			s.t.Helper()
			if got := s.request(http.MethodGet, "/api/v1/rooms?kind=book", ""); !strings.Contains(got, fmt.Sprintf(`"last":%q`, name)) {
				s.t.Errorf("the list is %s, want the label %s", got, name)
			}
		}
		p := s.current(s.hosts[0])
		p.stuck.Store(&[]string{"Save", "Append"})
		s.background.Go(func() { s.callNode(p.node, http.MethodPost, commandPath("book/a"), "", "bob") })
		time.Sleep(300 * time.Millisecond)
		wantLast("ann")
		p.stuck.Store(nil)
		s.background.Wait()
		wantLast("bob")
	})
}

// Imports that are invalid, or whose original cannot be stored, leave the room as it was.
func TestScriptedRefusedImportsChangeNothing(t *testing.T) {
	runScript(t, 1, func(s *script) {
		s.serveBooks(rooms.Journal())
		s.createBook("book/a", "ann")
		wantRefused := func(order api.ImportOrder) {
			order.Room, order.Force = "book/a", true
			if res := s.data(s.r, "import", order, new(any)); res.ok() || res.unknown() {
				s.t.Errorf("the import %s is answered %s", mustJSON(order), res)
			}
		}
		valid := []byte(`{"Count":1,"Names":["eve"]}`)
		wantRefused(api.ImportOrder{State: valid, Version: new(uint32(7))})
		wantRefused(api.ImportOrder{State: valid, Field: "Names["})
		wantRefused(api.ImportOrder{State: []byte(`{"Count":"many"}`)})
		s.current(s.hosts[0]).stuck.Store(&[]string{"PutCopies"})
		wantRefused(api.ImportOrder{State: valid})
		s.current(s.hosts[0]).stuck.Store(nil)
		s.wantBook("book/a", "ann")
		s.replace(s.hosts[0])
		s.wantBook("book/a", "ann end")
	})
}
