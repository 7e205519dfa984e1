package host

import (
	"github.com/limpet-games/limpet/internal/base/callstats"
	"github.com/limpet-games/limpet/internal/base/state/schema"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// rejections lists what the next program rejects of the data that a kind's current clients and backends send, and what it
// takes from the clients' shared state.
func rejections(kind string, now, next *description) (all []api.Rejection) {
	for _, b := range now.SentBreaks(kind, &next.Program) {
		if !b.Effect.Rejects() {
			continue
		}
		handler := callstats.Handler{Kind: kind, Name: string(b.Type.Role), Type: b.Type.Name}
		if b.Type.Role == schema.Settings {
			handler.Name = "configure"
		}
		all = append(all, api.Rejection{
			Handler: handler, Text: "kind " + kind + ": " + b.String(), TypeRemoved: b.Effect == schema.TypeRemoved, Obsolete: b.Obsolete,
		})
	}
	for _, c := range now.SharedLosses(kind, &next.Program) {
		all = append(all, api.Rejection{Handler: callstats.Handler{Kind: kind, Name: api.SharedState}, Text: c.OfShared(kind), Obsolete: c.SharedName()})
	}
	return all
}
