package query

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/document"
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

func TestFilterComparesByType(t *testing.T) {
	state, err := document.Parse([]byte(`{"Seen":"2030-06-01T15:00:00.5+02:00[Europe/Berlin]","Played":5400000000000,"Gold":10,
		"Ratio":"NaN","Best":"-Inf","Name":"2030-06-01T13:00:00Z","Banned":true,"Friends":["bob"],"Until":null}`))
	if err != nil {
		t.Fatal(err)
	}
	kinds := map[string]document.Kind{"Seen": document.Time, "Until": document.Time, "Played": document.Duration, "Gold": document.Number,
		"Ratio": document.Number, "Best": document.Number, "Name": document.Text, "Banned": document.Bool, "Friends": document.Container}
	for text, want := range map[string]string{
		"Seen > '2030-06-01 14:00:00'": "false", "Seen > 2030-06-01T13:00:00Z": "true", "Seen < '2030-06-01 10:00 -04:00'": "true",
		"Seen = 2030-06-01": "true", "Seen = '2030-06-01 13:00 UTC'": "true", "Seen != 2030-05": "true", "Seen >= 2031": "false",
		"Seen > 01/06/2030": "is a time", "Seen > 1906549200": "is a time", "Until < 2040": "false", "Until = null": "true",
		"Played > 1h": "true", "Played = 90m": "true", "Played >= 1d": "false", "Played > long": "is a duration",
		"Gold > '1,000'": "is a number", "Gold in (1, x)": "is a number", "Gold = 1E1": "true", "Ratio > 5": "false", "Ratio = NaN": "true", "Best < -5": "true",
		"Name = 2030-06-01": "false", "Banned = True": "true", "Banned = 1": "is a boolean", "Banned > false": "is a boolean",
		"Friends = bob": "add .*", "Friends ~ b*": "add .*", "Friends != null": "true", "Nick != x": "no room has", "Nick = x": "false",
	} {
		f, err := ParseFilter("state." + text)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		var got any = f.Bind(func(p document.Path) document.Kind { return kinds[p[0]] })
		if got == nil {
			_, got = f.Match("profile/ann", state)
		}
		if !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("%s: %v, want %s", text, got, want)
		}
		if ambiguous := f.CheckZone(time.FixedZone("", 3600)) != nil; ambiguous != strings.Contains(text, "14:00:00'") || f.CheckZone(time.UTC) != nil {
			t.Errorf("%s: ambiguous: %v", text, ambiguous)
		}
	}
}
