package game

import (
	"testing"

	"github.com/limpet-games/limpet/rooms/roomtest"
)

func TestAFullChunkSurvivesACrash(t *testing.T) {
	rt := roomtest.NewWith(t, ChunkKind(), "3_7", nil)
	ann := rt.Join("ann", nil)
	tiles := roomtest.State[chunk](rt).Tiles
	for i := 1; i < chunkSide*chunkSide; i++ { // an input for each would make the test slow
		tiles[i] = uint8(i * 7)
	}
	ann.Input(Paint{Color: 9})
	rt.Checkpoint()
	rt.Crash()
	var seen chunk
	if rt.Join("bob", nil).Sees(&seen); len(seen.Tiles) != chunkSide*chunkSide || seen.Tiles[0] != 9 {
		t.Errorf("a newcomer sees %d tiles, the first with color %d", len(seen.Tiles), seen.Tiles[0])
	}
}

func TestOnlyChunksOfTheWorldExist(t *testing.T) {
	for _, name := range []string{"1000_0", "-1_0", "03_7", "3_7x", "lobby"} {
		if _, err := roomtest.NewWith(t, ChunkKind(), name, nil).TryJoin("ann", nil); err == nil {
			t.Errorf("chunk %s admits a player", name)
		}
	}
}
