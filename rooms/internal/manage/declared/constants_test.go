package declared

import (
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/test/support/memstore"
)

type weapon int

// armory returns a kind whose weapons are the letters, in order.
func armory(letters string) rooms.Kind {
	k := rooms.Kind{Name: "hero", Constants: map[string]any{"Reach": 3}}
	for i, name := range strings.Split(letters, "") {
		if name != "_" {
			k.Constants[name] = weapon(i)
		}
	}
	return k
}

func TestShiftedConstantsAreFound(t *testing.T) {
	state := &struct {
		Level int
		Bags  map[string][]weapon
		Skins map[weapon]bool
		spare weapon
	}{Bags: map[string][]weapon{"ann": {1}}, Skins: map[weapon]bool{2: true}, spare: 3}
	for next, want := range map[string]string{
		"ABCD":  "",
		"ABCDE": "",
		"AXCD":  "", // a new name
		"ABCED": "", // no room has saved the one that moves
		"A_CDB": "", // its value means nothing else
		"AXBCD": "BC",
		"ACD":   "BC",
		"ACBD":  "BC",
	} {
		store := memstore.New()
		if err := New(Config{Kinds: map[string]*rooms.Kind{"hero": new(armory("ABCD"))}, Store: store}).sync(t.Context(), time.Hour); err != nil {
			t.Fatal(err)
		}
		shifts, err := ReadShifts(t.Context(), store, map[string]rooms.Kind{"hero": armory(next)})
		if got := strings.Join(shifts["hero"].FindIn(state), ""); got != want || err != nil {
			t.Errorf("%s: got %q, %v; want %q", next, got, err, want)
		}
	}
}
