package metrics

import (
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/wire"
)

// Frames are counted under their names.
func TestFramesHaveNames(t *testing.T) {
	var examples []struct {
		Frame, From string
		Type        wire.Type
	}
	text, err := os.ReadFile("../../../wire/testdata/frames.json")
	if err := errors.Join(err, json.Unmarshal(text, &examples)); err != nil {
		t.Fatal(err)
	}
	names := map[string]map[wire.Type]string{"client": clientTypes, "gateway": gatewayTypes}
	for _, e := range examples {
		if got := typeLabel(e.Type, names[e.From]); got != strings.ReplaceAll(e.Frame, " ", "_") {
			t.Errorf("the frame %s is counted as %s", e.Frame, got)
		}
	}
}
