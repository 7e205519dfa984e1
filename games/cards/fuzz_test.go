package cards

import (
	"testing"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

func TestFuzz(t *testing.T) {
	roomtest.Fuzz(t, roomtest.Game{Kinds: []rooms.Kind{Kind()}, Words: []string{"♠", "♥"}})
}
