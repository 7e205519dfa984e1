package health

import (
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/ops/api"
)

func TestWhichHostsRunDifferentBuilds(t *testing.T) {
	host := func(name, build, platform, file, sources, main, kinds string) api.NodeReport {
		return api.NodeReport{Name: name, Role: "host", Build: build, Kinds: strings.Fields(kinds),
			Contents: version.Contents{Platform: platform, File: file, Sources: sources, Main: main}}
	}
	first := host("a", "v1", "amd64", "f1", "s1", "game", "chat tug")
	for name, c := range map[string]struct {
		other api.NodeReport
		mixed bool
	}{
		"the same file":                     {host("b", "v1", "amd64", "f1", "s1", "game", "chat tug"), false},
		"the same name":                     {host("b", "v1", "amd64", "f2", "s2", "game", "chat tug"), true},
		"the same sources, elsewhere":       {host("b", "v1+dirty.2", "arm64", "f2", "s1", "game", "chat tug"), false},
		"the same name, elsewhere":          {host("b", "v1", "arm64", "f2", "s2", "game", "chat tug"), true},
		"the same name, of another release": {host("b", "v1", "", "", "", "", "chat tug"), true},
		"a build that adds a kind":          {host("b", "v2", "amd64", "f2", "s2", "game", "chat inn tug"), true},
		"a main package that has moved":     {host("b", "v2", "amd64", "f2", "s2", "cmd/game", "chat tug"), true},
		"other kinds":                       {host("b", "v2", "amd64", "f2", "s2", "game", "inn"), false},
		"another program with one of them":  {host("b", "v2", "amd64", "f2", "s2", "inn", "chat inn"), false},
		"an isolated kind":                  {host("b"+certs.Part+"tug", "v2", "amd64", "f2", "s2", "game", "tug"), false},
	} {
		if got := Mixed([]api.NodeReport{first, c.other}, SameJob); (len(got) == 2) != c.mixed {
			t.Errorf("%s: got %q", name, DescribeBuilds(got))
		}
	}
}
