package query

import (
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/state/document"
)

func TestFilter(t *testing.T) {
	state, err := document.Parse([]byte(`{"Name":"Ann Lee","Code":"007","Gold":10,"Big":"9007199254740993","Friends":["bob","cy"],
		"Since":"2026-05-01T00:00:00Z","Pet":null,"Items":{"axe":{"Worn":true}}}`))
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]bool{
		"": true, "where name = ann": true, "room ~ profile/* and state.Gold = 10.0": true, "name = bob": false,
		"state.Name = 'Ann Lee'": true, "state.Name ~ ann*": false, "state.Name !~ *Lee": false, "state.Code = 7": false,
		"state.Gold > 9": true, "state.Gold < 9": false, "state.Gold <= 10": true, "state.Gold > 10": false, "state.Gold > x": false,
		"state.Big > 9007199254740992": true, "state.Big = 9007199254740992": false, "state.Since < 2026-06": true,
		"state.Friends.* = cy": true, "state.Friends.* != cy": false, "state.Friends.0 in (al, bob)": true, "state.Friends = bob": false,
		"state.gold = 10": true, "state.Pet = null": true, "state.Items.*.Worn = true": true, "state.Nothing = 1": false, "state.Nothing != 1": true,
	} {
		f, err := ParseFilter(text)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if _, got := f.Match("profile/ann", state); got != want || (len(f.Unknown()) > 0) != strings.Contains(text, "Nothing") {
			t.Errorf("%s: %v with the unknown fields %q, want %v", text, got, f.Unknown(), want)
		}
	}
	for _, text := range []string{"Gold = 1", "state. = 1", "state.Gold", "state.Name = Ann Lee", "state.a..b = 1", "name = a and", "where"} {
		if _, err := ParseFilter(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
