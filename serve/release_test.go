package serve

import (
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/base/sys/version"
)

func TestReloadRefusesASkippedRelease(t *testing.T) {
	buildOf := func(ahead version.Release) (b build) {
		b.Limpet = (version.Current + ahead).String() + ".0"
		return b
	}
	for _, c := range []struct {
		running, next version.Release
		refused       bool
	}{{0, 1, false}, {0, -1, false}, {0, 2, true}, {0, -2, true}, {-1, 1, true}, {1, 2, true}} {
		err := (&server{current: buildOf(c.running)}).checkRelease(buildOf(c.next))
		if (err != nil) != c.refused || (err != nil && !strings.Contains(err.Error(), "bring all nodes to")) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
