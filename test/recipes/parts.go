package main

import (
	"encoding/json"
	"errors"
	"net/http"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/host"
	"github.com/limpet-games/limpet/test/recipes/game"
)

func servePart(w http.ResponseWriter, r *http.Request) {
	var part game.Part
	err := host.Lookup(r, "log/"+r.PathValue("part"), game.GetPart{}, &part)
	_, refused := errors.AsType[*rooms.Refusal](err)
	switch {
	case refused || errors.Is(err, rooms.ErrNoRoom):
		http.NotFound(w, r)
	case err != nil:
		http.Error(w, "try again later", http.StatusServiceUnavailable)
	default:
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Cache-Control", "private, max-age=86400, immutable")
		_ = json.NewEncoder(w).Encode(part) // it fails only if the player has gone
	}
}
