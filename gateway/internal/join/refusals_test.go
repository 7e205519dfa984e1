package join

import (
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/wire"
)

func TestRefusalsNarrowTheSearch(t *testing.T) {
	for pause, wide := range map[time.Duration]int{0: maxRefusals - 1, searchFor: 1} {
		now, lookup := time.Unix(1000, 0), directory.Request{Room: "chat/", Mode: wire.ModeAny}
		refusal := Outcome{Result: Rejected, Err: wire.Refuse(wire.CodeRefused, "wrong password")}
		var refused refusals
		var got []directory.Scope
		for len(got) < 100 && refused.moveOn(now, &lookup, "chat/a", refusal) {
			got = append(got, lookup.Scope)
			now = now.Add(pause)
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
}
