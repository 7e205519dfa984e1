//go:build linux

package serve

import (
	"strconv"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/datadir"
)

// memoryOf returns the memory limit in an environment, in MiB.
func memoryOf(t *testing.T, env []string) (mib int64) {
	t.Helper()
	for _, v := range env {
		if text, ok := strings.CutPrefix(v, "LIMPET_MEMORY="); ok {
			var err error
			if mib, err = strconv.ParseInt(text, 10, 64); err != nil {
				t.Fatal(err)
			}
		}
	}
	return mib
}

func TestChildrenShareTheMemory(t *testing.T) {
	s, err := newSettings("serve", "")
	if err != nil {
		t.Fatal(err)
	}
	machine := daemon.MachineMemory() >> 20
	if machine == 0 {
		t.Fatal("the machine's memory is unknown")
	}
	for _, s.hosts = range []int{1, 2, 16} {
		all := memoryOf(t, s.gatewayEnv("data")) + int64(s.hosts)*memoryOf(t, s.hostEnv("data"))
		if shedding := all * 70 / 100; shedding < machine/2 || shedding > machine*9/10 {
			t.Errorf("with %d hosts, all children shed load at %d of %d MiB", s.hosts, shedding, machine)
		}
	}
	t.Setenv("LIMPET_MEMORY", "300")
	if got := memoryOf(t, s.hostEnv("data")); got != 300 {
		t.Errorf("with LIMPET_MEMORY=300, a host's limit is %d MiB", got)
	}
}

func TestNewServerWithOneCPUHasOneHost(t *testing.T) {
	for _, c := range []struct {
		cores     float64
		lastHosts int
		args      []string
		want      int
	}{
		{cores: 1, want: 1},
		{cores: 0.5, lastHosts: 1, want: 1},
		{cores: 1, lastHosts: 2, want: 2},
		{cores: 1, args: []string{"--hosts", "2"}, want: 2},
		{cores: 2, lastHosts: 1, want: 2},
	} {
		s, err := newSettings("serve", "")
		if err != nil {
			t.Fatal(err)
		}
		if err := s.flags.ParseArgs(c.args); err != nil {
			t.Fatal(err)
		}
		if s.chooseHosts(c.cores, make([]datadir.Node, 1+c.lastHosts)); s.hosts != c.want {
			t.Errorf("%+v: got %d hosts", c, s.hosts)
		}
	}
}
