package clientversion

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/wire"
)

func TestOrder(t *testing.T) {
	ascending := [][]string{
		{"", "devel", "devel+1a2b", "4f0c12ab34de+dirty.1a", "123456789012", "v1.2.1-0.20270101120000-4f0c12ab34de", "beta-3-g4f0c"},
		{"0"}, {"1.2.0-2"}, {"1.2.0-alpha"}, {"1.2.0-alpha.2"}, {"1.2.0-alpha.10"}, {"1.2-rc9"}, {"1.2-rc9-1-g4f0c"}, {"1.2-rc10"},
		{"1.2", "v1.2.0", "1.02.0+dirty.1a", "release-1.2", "game/v1.2.0"},
		{"v1.2.0-9-g123456789012"}, {"v1.2.0-10-g4f0c12ab34de+dirty"}, {"1.2.0.1"}, {"1.9"}, {"1.10"}, {"7"}, {"2027.01.31"},
		{"99999999999999999999999"},
	}
	for i, as := range ascending {
		for j, bs := range ascending {
			for _, a := range as {
				for _, b := range bs {
					if got := Compare(a, b); got != cmp.Compare(i, j) {
						t.Errorf("Compare(%q, %q) = %d", a, b, got)
					}
				}
			}
		}
	}
}

func TestBuildAcceptsItsOwnClients(t *testing.T) {
	for build, want := range map[string]string{"v3.1-2-g4f0c+dirty.1a": "v3.1", "v1": "2", "devel.1a": "2"} {
		if got := (Release{Minimum: "2"}).OfBuild(build).Current; got != want {
			t.Errorf("build %s has clients of version %q, want %s", build, got, want)
		}
	}
	for _, r := range []Release{{Minimum: "newest"}, {Current: "1+a b"}, {Current: "1.9", Minimum: "1.10"}} {
		if r.Check() == nil {
			t.Errorf("%+v is accepted", r)
		}
	}
}

func TestPolicy(t *testing.T) {
	type all = []Release
	v1, v2, bare := Release{"1", "", "a"}, Release{"2", "2", "b"}, Release{Page: NoPage}
	app, page := Client{Version: "1"}, Client{"1", "a"}
	for name, c := range map[string]struct {
		hosts, gateways all
		client          Client
		update          wire.Update
		refused         bool
	}{
		"canary":              {all{v2, v1}, all{bare}, app, wire.Update{}, false},
		"host of 0.10.0":      {all{v2, {}}, all{bare}, app, wire.Update{}, false},
		"no host":             {nil, all{v2}, app, wire.Update{}, false},
		"page not served yet": {all{v2}, all{v1}, app, wire.Update{}, false},
		"complete":            {all{v2, v2}, all{bare}, app, wire.Update{Current: "2"}, true},
		"no minimum":          {all{{Current: "2"}}, all{bare}, app, wire.Update{Current: "2"}, false},
		"no version":          {all{v2}, all{v2}, Client{}, wire.Update{}, true},
		"tool":                {all{v2}, all{v2}, Client{Version: Tool}, wire.Update{}, false},
		"gateways differ":     {all{v2}, all{v2, v1}, Client{"0", "z"}, wire.Update{}, false},
		"gateway of 0.10.0":   {all{v1}, all{v2, {}}, page, wire.Update{}, false},
		"page served":         {all{v2}, all{v2, bare, v2}, page, wire.Update{Current: "2", Page: "b"}, true},
		"page unchanged":      {all{v2}, all{v2}, Client{"1", "b"}, wire.Update{}, false},
		"page elsewhere":      {all{v2}, all{bare}, page, wire.Update{Current: "2"}, true},
		"rollback of a page":  {all{v1}, all{v1}, Client{"2", "b"}, wire.Update{Current: "1", Page: "a"}, false},
		"rollback of an app":  {all{v1}, all{v1}, Client{Version: "2"}, wire.Update{}, false},
	} {
		p := Agree(c.hosts, c.gateways)
		if update, refusal := p.Update(c.client), p.Refusal(c.client); update != c.update || (refusal != nil) != c.refused {
			t.Errorf("%s: update %+v, refusal %v", name, update, refusal)
		}
	}
}

func TestAgent(t *testing.T) {
	for agent, want := range map[string]Client{
		"limpet-js/0.10.0":                      {},
		"x game-version/1.2 game-page/ab (web)": {"1.2", "ab"},
		"game-version/1<b>2 game-page/":         {},
		Agent(strings.Repeat("é", 127), "7"):    {Version: "7"},
	} {
		if got := ParseAgent(wire.Clip(agent, maxAgent)); got != want {
			t.Errorf("%q reports %+v", agent, got)
		}
	}
}

func TestCountsAreBounded(t *testing.T) {
	c := Counts{None: 1, "9.9": 2}
	for i := range 1000 {
		c[fmt.Sprint(i)] = 1
	}
	c.Limit()
	if len(c) != MaxCounted+2 || c["9.9"] != 2 || c[Other] != 1001-MaxCounted {
		t.Errorf("counts: %v", c)
	}
}
