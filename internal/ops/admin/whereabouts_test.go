package admin

import (
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/ops/api"
)

func TestWhyARoomIsWhereItIs(t *testing.T) {
	holder := api.Location{Node: "host-1#0000000000000001"}
	stored := func(c api.Claim) string { return whyNotLive(api.Whereabouts{Claim: &c}) }
	live := func(activations ...api.Activation) string { return whyLive("host-2", api.Whereabouts{}, activations) }
	loaded := api.Activation{How: "restored"}
	for want, got := range map[string]string{
		"no such room":              whyNotLive(api.Whereabouts{}),
		"unknown: timeout":          whyNotLive(api.Whereabouts{StoreError: "timeout"}),
		"was closed":                stored(api.Claim{Closed: true}),
		"saved and unloaded":        stored(api.Claim{}),
		"belongs to host-1, ":       stored(api.Claim{Location: holder, LeaseAlive: true}),
		"last on host-1, ":          stored(api.Claim{Location: holder}),
		"runs on host-2.":           live(),
		"created on host-2.":        live(api.Activation{How: "created"}, api.Activation{Why: "closed"}),
		"moved to host-2":           live(api.Activation{How: "moved"}, api.Activation{Why: "moved"}),
		"host-1 had shut down.":     live(loaded, api.Activation{Host: "host-1", Why: "shutdown"}),
		"previous host has crashed": live(loaded),
		"has no lease":              whyLive("host-2", api.Whereabouts{Instance: &api.Instance{Unleased: true}}, nil),
	} {
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
