package backup

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/snapshot"
)

func TestARestoreSaysWhatAccountsForget(t *testing.T) {
	marked, err := json.Marshal(map[string]any{"revision": 1, "rows": map[string][]byte{"a": []byte(`{"mark":{"user":"ann","at":1}}`)}})
	if err != nil {
		t.Fatal(err)
	}
	for want, l := range map[bool]Lasting{false: {}, true: {Bans: marked}} {
		var notes Notes
		err := WithTables(t.Context(), t.TempDir(), func(store snapshot.Tables) error { return l.AddTo(t.Context(), store, &notes) })
		if err != nil || strings.Contains(fmt.Sprint(notes), "sign in again") != want {
			t.Errorf("with accounts (%v): %q, %v", want, notes, err)
		}
	}
}
