package engine

import (
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/limpet-games/limpet/internal/base/callstats"
	"github.com/limpet-games/limpet/rooms/internal/actor/panics"
	"github.com/limpet-games/limpet/wire"
)

// countFailure records the kind and the cause of a room's failure, for the rollout that it may halt. how is a constant phrase.
func countFailure(stats *callstats.Stats, id wire.RoomID, how string, cause error) {
	text, _, _ := strings.Cut(cause.Error(), "\n")
	if p, ok := errors.AsType[*panics.Error](cause); ok {
		function, place, _ := strings.Cut(p.At(), " ")
		text = fmt.Sprintf("panic in %s (%s): %v", path.Base(function), path.Base(place), p.Value)
	}
	stats.Tally(callstats.Topic{Kind: id.Kind(), Event: callstats.RoomFailed, Of: how}).Add(callstats.Nobody, text)
}
