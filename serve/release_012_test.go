//go:build integration && linux

package serve

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/snapshot"
)

// A host of 0.12.0 has a lower default, so it must find the limit in the environment that it starts with.
func TestHostsStartWithTheCheckpointLimit(t *testing.T) {
	t.Parallel()
	const variable = "LIMPET_CHECKPOINT_BYTES="
	for name, c := range map[string]struct {
		env  []string
		want string
	}{
		"default":    {want: variable + strconv.Itoa(snapshot.HostMaxBytes)},
		"operator's": {env: []string{variable + "2000000"}, want: variable + "2000000"},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t, variant{Version: "v1"})
			m.env = append(m.env, c.env...)
			hosts := m.serve("--hosts", "1").children("host-")
			if len(hosts) != 1 {
				t.Fatalf("the server has %d hosts, want 1", len(hosts))
			}
			environ, err := os.ReadFile("/proc/" + hosts[0] + "/environ")
			must(t, err)
			got := slices.DeleteFunc(strings.Split(string(environ), "\x00"), func(v string) bool { return !strings.HasPrefix(v, variable) })
			if !slices.Equal(got, []string{c.want}) {
				t.Errorf("the host has started with %q, want %s", got, c.want)
			}
		})
	}
}
