package host

import (
	"context"
	"reflect"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

const (
	verifyInterval = 24 * time.Hour
	verifyRetry    = 10 * time.Minute
	damagePoll     = 5 * time.Second
)

// verifyStore checks the SQLite store now and then daily, until ctx is done.
func verifyStore(ctx context.Context, store *sqlitestore.Store, log zerolog.Logger) error {
	for {
		pause := verifyInterval
		if err := store.Verify(ctx); err != nil && ctx.Err() == nil {
			log.Warn().Err(err).Msg("cannot check the store")
			pause = verifyRetry
		}
		if !retry.Sleep(ctx, pause) {
			return nil
		}
	}
}

// logDiskFaults logs each change of the store's reports, which end with the process, until ctx is done.
func logDiskFaults(ctx context.Context, store *sqlitestore.Store, log zerolog.Logger) error {
	var logged [2]error
	for running := true; running; {
		running = retry.Sleep(ctx, damagePoll)
		for i, err := range [...]error{store.Damage(), store.SyncFailure()} {
			if err != nil && !reflect.DeepEqual(err, logged[i]) {
				log.Error().Err(err).Msg("fault of the store's disk")
			}
			logged[i] = err
		}
	}
	return nil
}
