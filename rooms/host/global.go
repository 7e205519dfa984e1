package host

import (
	"context"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/wire"
)

// globalBackoff paces the attempts to create a global room, which fail until the cluster is ready.
var globalBackoff = retry.Backoff{Initial: 100 * time.Millisecond, Max: 10 * time.Second, Jitter: 0.5}

// globalPatience is how long a global room may fail to start before that is logged.
const globalPatience = time.Minute

// createGlobalRooms makes sure that the rooms of Kind.Names exist, so that their Start can set alarms. It returns when
// ctx is done.
func createGlobalRooms(ctx context.Context, kinds []rooms.Kind, resolver *directory.Resolver, log zerolog.Logger) error {
	var missing []wire.RoomID
	for _, k := range kinds {
		if len(k.Names) > 0 && route.IsOnDemand(k.New) {
			continue
		}
		for _, name := range k.Names {
			missing = append(missing, wire.Room(k.Name, name))
		}
	}
	warnAt := time.Now().Add(globalPatience)
	for range globalBackoff.Attempts(ctx) {
		tried := missing
		missing = nil
		for _, id := range tried {
			_, err := resolver.Resolve(ctx, directory.Request{Room: id, Mode: wire.ModeJoin})
			if err == nil || ctx.Err() != nil {
				continue
			}
			if missing = append(missing, id); time.Now().After(warnAt) {
				warnAt = time.Now().Add(globalPatience)
				log.Warn().Err(err).Str("room", string(id)).Msg("global room does not start: retrying")
			}
		}
		if len(missing) == 0 {
			break
		}
	}
	<-ctx.Done()
	return nil
}
