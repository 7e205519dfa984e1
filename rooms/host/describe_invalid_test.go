package host

import (
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/base/state/schema"
	"github.com/limpet-games/limpet/rooms"
)

func TestDescribeMarksInvalidKinds(t *testing.T) {
	var out, errOut strings.Builder
	status := OfflineCommand("game", []string{"describe"}, &out, &errOut, rooms.Kind{Name: "tug"})
	if status == 0 || out.String() != schema.Invalid+"\n" || !strings.Contains(errOut.String(), "tug") {
		t.Errorf("status %d, output %q, errors %q", status, &out, &errOut)
	}
}
