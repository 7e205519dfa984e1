package admin

import "github.com/limpet-games/limpet/internal/ops/api"

// Nodes of 0.13.0 send some exports and imports under these names.
var (
	_ = dataCall("export_copy", api.Data.Export)
	_ = dataCall("edit_state", api.Data.Import)
)
