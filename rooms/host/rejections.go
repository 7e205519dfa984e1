package host

import (
	"strings"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/state/schema"
)

// rejections lists what the next program rejects of the data that a kind's current clients and backends send, and what it
// takes from the clients' shared state.
func rejections(kind string, now, next *description) (all []api.Rejection) {
	for _, b := range now.SentBreaks(kind, &next.Program) {
		name, typ, _ := strings.Cut(b.Type, " ")
		switch b.Type { // these do not name their types
		case schema.JoinData:
			name, typ = "join", ""
		case schema.Settings:
			name, typ = "configure", ""
		}
		if b.Rejected {
			all = append(all, api.Rejection{Handler: api.Handler{Kind: kind, Name: name, Type: typ}, Text: "kind " + kind + ": " + b.Text,
				TypeRemoved: b.TypeRemoved, Obsolete: b.Obsolete})
		}
	}
	for _, c := range now.SharedLosses(kind, &next.Program) {
		all = append(all, api.Rejection{Handler: api.Handler{Kind: kind, Name: api.SharedState}, Text: c.OfShared(kind), Obsolete: c.SharedName()})
	}
	return all
}
