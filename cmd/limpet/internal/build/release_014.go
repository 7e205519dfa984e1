package build

import "slices"

// hasSourcesField reports whether the game's release of Limpet has serve.Game.Sources. It came with that package, in 0.15.0.
func (g *game) hasSourcesField() bool { return slices.Contains(g.Deps, limpet+"/internal/ops/turn") }
