package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/restore"
)

func TestPreviewSumsUpTheRoomsThatItDoesNotList(t *testing.T) {
	var report restore.Report
	add := func(room string, c document.Change) {
		report.Rooms = append(report.Rooms, api.Imported{Room: room, Difference: document.Difference{Changes: []document.Change{c}, Count: 1}})
	}
	for i := range 2 * maxPreviews {
		add(fmt.Sprint("p/", i), document.Change{Field: "Gold", Old: "0", New: "5"})
	}
	add("p/bob", document.Change{Field: "Gold", Old: "1000", New: "10"})
	add("p/cy", document.Change{Field: "Items", Old: "null", New: `{"a":1,"b":2}`})
	report.Fields = restore.SumUp(report.Rooms)
	var out strings.Builder
	printPreview(&out, &report)
	const want = "Gold 41 by 200 in 40 rooms, most in p/0 (5) by 990 in p/bob Items 1 by 3 in p/cy -"
	if !strings.HasSuffix(strings.Join(strings.Fields(out.String()), " "), want) {
		t.Errorf("the preview is\n%s", &out)
	}
}
