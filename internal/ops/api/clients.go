package api

import "github.com/limpet-games/limpet/internal/base/clientversion"

// Clients describes a gateway's clients, and the versions that are in force there.
type Clients struct {
	clientversion.Release
	Versions clientversion.Counts `json:"versions"` // connections by the game's version
}
