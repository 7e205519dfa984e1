package serve

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/snapshot"
)

// This file finds out whether another server is using the same store.
//
// Each server keeps writing its name into the same row of a table. A server that finds a new revision with another name knows
// that the other has been running since its own last look. That needs no common clock, and nothing is left to expire.

const (
	rivalTable, rivalRow = "servers", "latest" // it is not sealed, so a change of checkpoint keys does not concern it

	rivalInterval = 3 * time.Second
	rivalMemory   = 5 * rivalInterval // for which a sighting counts; one server may write several times in a row
)

// rivalWatch looks for other servers. The zero value is ready, and safe for concurrent use.
type rivalWatch struct{ last atomic.Pointer[sighting] }

type sighting struct {
	name string
	at   time.Time
}

// Rival returns the name of another server that has lately been running, or "".
func (w *rivalWatch) Rival() string {
	if s := w.last.Load(); s != nil && time.Since(s.at) < rivalMemory {
		return s.name
	}
	return ""
}

// Run watches a store until ctx is done. No other server may have the name self.
func (w *rivalWatch) Run(ctx context.Context, store snapshot.Tables, self string, log zerolog.Logger) {
	var before *snapshot.Table // nil until the first look, which may find a predecessor's name
	for {
		t, err := store.Table(ctx, rivalTable, 0)
		if err == nil {
			isNew := before != nil && t.Revision > before.Revision
			if name := string(t.Rows[rivalRow]); isNew && name != self {
				w.sight(name, log)
			}
			before = &t
			err = store.ChangeTable(ctx, rivalTable, t.Revision, t.Revision+1, map[string][]byte{rivalRow: []byte(self)})
		}
		if errors.Is(err, snapshot.ErrTableChanged) { // a server that always lost the race would stay unseen
			continue
		}
		if err != nil { // the hosts report a store that fails
			log.Debug().Err(err).Msg("cannot look for other servers")
		}
		if !retry.Sleep(ctx, rivalInterval) {
			return
		}
	}
}

func (w *rivalWatch) sight(name string, log zerolog.Logger) {
	if w.Rival() == "" {
		log.Warn().Str("other", name).Msg("another server uses the same Redis, and players cannot reach the rooms that run there: stop one")
	}
	w.last.Store(&sighting{name, time.Now()})
}
