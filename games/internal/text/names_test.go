package text_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/games/arena"
	"github.com/limpet-games/limpet/games/board"
	"github.com/limpet-games/limpet/games/cards"
	"github.com/limpet-games/limpet/games/chat"
	"github.com/limpet-games/limpet/games/lantern"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// The pages' field takes 16 characters of any script.
func TestNamesArriveWhole(t *testing.T) {
	names := []string{strings.Repeat("ж", 16), strings.Repeat("さ", 16), "\U0001F469\u200d\U0001F680 Ann"}
	for _, kind := range []rooms.Kind{arena.Kind(), board.Kind(), cards.Kind(), chat.Kind(), lantern.Kind()} {
		for i, name := range names {
			rt := roomtest.New(t, kind)
			var data any = map[string]string{"name": name}
			if kind.Name == "lantern" {
				data = name
			}
			p := rt.Join("ann", data)
			wantName(t, rt, name)

			next := names[(i+1)%len(names)]
			p.Input(`{"type":"Rename","name":"` + next + `"}`)
			rt.Advance(time.Second)
			wantName(t, rt, next)
		}
	}
}

func wantName(t *testing.T, rt *roomtest.Room, name string) {
	t.Helper()
	state, err := json.Marshal(rt.Handler().(rooms.Stateful).State())
	if err != nil || !strings.Contains(string(state), `"`+name+`"`) {
		t.Errorf("%s has no player %q: %v", rt.ID(), name, err)
	}
}
