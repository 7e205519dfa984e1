package host

import (
	"strings"
	"testing"

	"github.com/limpet-games/limpet/rooms"
)

func TestHostLabels(t *testing.T) {
	got, err := parseLabels([]string{"region=eu", "gpu="})
	if err != nil || got["region"] != "eu" || len(got) != 2 {
		t.Errorf("labels %v, %v", got, err)
	}
	for _, bad := range []string{"region", "=eu", "k=" + strings.Repeat("v", 65)} {
		if checkLabel(bad) == nil {
			t.Errorf("label %q was taken", bad)
		}
	}
}

func TestKindsPlacementIsChecked(t *testing.T) {
	k := rooms.Kind{Name: "k", New: func() rooms.Handler { return nil }}
	for _, p := range []rooms.Placement{{}, rooms.LeastLoaded(), rooms.ByHash(), rooms.AtRandom(), rooms.ByLabels("region", "zone")} {
		k.Placement = p
		if _, err := k.Checked(); err != nil {
			t.Errorf("%s: %v", p, err)
		}
	}
	for _, p := range []rooms.Placement{rooms.ByLabels(), rooms.ByLabels(""), rooms.ByLabels("a", "b", "c", "d", "e")} {
		k.Placement = p
		if _, err := k.Checked(); err == nil {
			t.Errorf("%s was taken", p)
		}
	}
}
