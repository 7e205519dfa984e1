package engine

import (
	"fmt"
	"maps"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/engine/stateversion"
	"github.com/limpet-games/limpet/rooms/internal/kind/lint"
)

// checkKinds validates kinds, fills in their defaults and indexes them by name.
func checkKinds(all []rooms.Kind, log *zerolog.Logger) (map[string]*rooms.Kind, error) {
	kinds := make(map[string]*rooms.Kind, len(all))
	for _, given := range all {
		k, err := given.Checked()
		if err == nil {
			err = lint.Refuse(k, all, time.Now())
		}
		if err != nil {
			return nil, fmt.Errorf("room host: %w", err)
		}
		if kinds[k.Name] != nil {
			return nil, fmt.Errorf("room host: kind %s is given twice", k.Name)
		}
		kinds[k.Name] = &k
		for _, text := range KindWarnings(given, k, all) {
			log.Warn().Str("kind", k.Name).Msg(text)
		}
	}
	return kinds, nil
}

// KindWarnings returns what a host logs about a kind when it starts, and what "limpet vet" prints. k is given with its
// defaults filled in, and all holds the program's kinds.
func KindWarnings(given, k rooms.Kind, all []rooms.Kind) (texts []string) {
	for _, field := range game.Exposed(k) {
		texts = append(texts, "a shared field looks private: "+field)
	}
	if plan, _ := game.SharedPlan(k); plan != nil { // Check has reported any error
		for _, warning := range plan.Warnings() {
			texts = append(texts, "a shared field may not arrive as expected: "+warning)
		}
	}
	for _, method := range game.Uncalled(k) {
		texts = append(texts, "a handler method is never called, because it is not "+method)
	}
	for _, text := range lint.Find(given, all) {
		texts = append(texts, "likely mistake: "+text)
	}
	return texts
}

// newVersions returns the tracker of the host's kinds, and of those in Config.Served.
func (h *Host) newVersions() (*stateversion.Tracker, error) {
	served := maps.Clone(h.kinds)
	for _, given := range h.cfg.Served {
		k, err := given.Checked()
		if err != nil {
			return nil, fmt.Errorf("room host: %w", err)
		}
		served[k.Name] = &k
	}
	saveAgain := func(kind string) {
		for _, r := range h.table.all() {
			if r.kind.Name == kind && r.durable() {
				r.post(event{kind: evSaveAgain})
			}
		}
	}
	return stateversion.New(stateversion.Config{Store: h.cfg.Store, Kinds: served, Confirmed: saveAgain, Log: h.log}), nil
}
