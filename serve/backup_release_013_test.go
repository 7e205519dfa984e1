//go:build integration && linux

package serve

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/node/flags"
)

// A shell stands for the earlier serve. Its executable takes the command's name for that of a script.
func TestArchiveIsLeftToTheServeThatAsksForIt(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1"})
	m.write("backup", []byte(`echo "the parent writes $1"`))
	cmd := exec.CommandContext(t.Context(), "sh", "-c", flags.ResultVariable+"=1 ./mygame backup hourly.tar.gz; exit $?")
	cmd.Dir, cmd.Env = m.home, m.env
	if out, err := cmd.CombinedOutput(); err != nil || !strings.HasSuffix(string(out), "the parent writes hourly.tar.gz\n") {
		t.Errorf("%v: %s", err, out)
	}
}
