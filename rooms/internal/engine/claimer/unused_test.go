package claimer

import (
	"testing"

	"github.com/limpet-games/limpet/wire"
)

func TestNoRoomHasTheNameOfMarks(t *testing.T) {
	if _, err := wire.ParseRoom(string(marksOf("tally/one"))); err == nil {
		t.Error("a room can have the name under which the marks of another are stored")
	}
}
