package sim

import (
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
)

// The state's JSON does not fit a frame of the link between the gateway and the host, and the edit is too large to store as it is.
func TestScriptedLargeStateIsImportedAndExported(t *testing.T) {
	runScript(t, 1, func(s *script) {
		const room = "easel/a"
		s.serve(rooms.Kind{Name: "easel", New: func() rooms.Handler { return new(easel) }, Routes: easelRoutes})
		s.createRoom(room)
		data := func(route string, order, result any) response {
			res := s.callNode(s.gateways[0], http.MethodPost, "/v1/data/"+route, "", string(mustJSON(order)))
			if res.ok() {
				s.must(json.Unmarshal([]byte(res.body), result))
			}
			return res
		}
		want := painting{Pixels: make([]byte, link.MaxFrame), Strokes: 1}
		_, _ = rand.NewChaCha8([32]byte{}).Read(want.Pixels) // it never fails
		state := mustJSON(want)

		order := api.ImportOrder{Room: room, State: state, Force: true, AsOf: api.UnknownAge} // the search for deleted users gets it too
		if res := data("import", order, new(api.Imported)); !res.ok() {
			t.Fatalf("the import was answered %.200s", res)
		}
		if got := s.command(room, "summary"); !strings.Contains(got, want.summary()) {
			t.Errorf("the room has %s, want %s", got, want.summary())
		}
		for _, from := range []string{"", api.FromStore} {
			var got api.Exported
			if res := data("export", api.ExportOrder{Room: room, From: from}, &got); string(got.State) != string(state) {
				t.Errorf("the export from %q was answered %.200s", from, res)
			}
			if res := data("export", api.ExportOrder{Room: room, From: from, WithOrder: true}, &got); !strings.Contains(res.body, reason.TextTooLargeToShow) {
				t.Errorf("the console's export from %q was answered %.200s", from, res)
			}
		}
		if res := data("export", api.ExportOrder{Room: room, Field: "Strokes", WithOrder: true}, new(api.Exported)); !res.ok() {
			t.Errorf("the export of a small field was answered %.200s", res)
		}
		var kept api.Exported
		var edit document.Edit
		res := data("export", api.ExportOrder{Room: room, From: api.FromImport, WithEdit: true}, &kept)
		if json.Unmarshal(kept.Edit, &edit) != nil || string(edit.After) != string(state) {
			t.Errorf("the export of the edit was answered %.200s", res)
		}
	})
}
