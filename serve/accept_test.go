//go:build integration && e2e && linux

package serve

import (
	"os"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/client"
)

func TestRetiringAKind(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1"})
	server := m.serve("--hosts", "1")
	m.upload("next", variant{Version: "v2", Kind: "other"})
	const advice = "reload --watch-for 1ms next --accept retired:count\n"
	m.run(1, advice, "reload", "--watch-for", "1ms", "next") // by the plan
	ann := m.join(client.NewGuest, 0)
	ann.play("v1", "")
	ann.save()
	m.run(1, advice, "reload", "--watch-for", "1ms", "next") // by the rehearsal
	m.run(0, "build v2 is running", strings.Fields(advice)...)
	server.stop()

	// As after a restore on a new machine, there are rooms but no build.
	must(t, os.Remove(m.data.Path(currentLink)))
	m.upload("mygame", variant{Version: "v2", Kind: "other"})
	install := []string{"install", "--dry-run", "--data", string(m.data)}
	m.run(0, strings.Join(install, " ")+" --accept retired:count\n", install...)
	out := m.run(0, "accepted: build v2 does not serve kind count", append(install, "--accept", "retired:count")...)
	if strings.Contains(out, "ACCEPT") || strings.Contains(out, "intended") {
		t.Errorf("install halts, or the service's reloads would accept the finding too:\n%s", out)
	}
}
