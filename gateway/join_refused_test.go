package gateway

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/wire"
)

func TestRefusalsNarrowTheSearch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for pause, wide := range map[time.Duration]int{0: maxRefusals - 1, searchFor: 1} {
			q := &request{lookup: directory.Request{Room: "chat/", Mode: wire.ModeAny}, tried: "chat/a"}
			var refused refusals
			var got []directory.Scope
			for len(got) < 100 && q.movesOn(wire.Refuse(wire.CodeRefused, "wrong password"), &refused) {
				got = append(got, q.lookup.Scope)
				time.Sleep(pause)
			}
			want := slices.Concat(
				slices.Repeat([]directory.Scope{directory.ScopeMatchmadeFirst}, wide),
				slices.Repeat([]directory.Scope{directory.ScopeMatchmade}, lastRefusals),
				[]directory.Scope{directory.ScopeNew},
			)
			if !slices.Equal(got, want) {
				t.Errorf("with a refusal every %s, the scopes are %v, want %v", pause, got, want)
			}
		}
	})
}
