package redisstore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/snapshot/storedump"
)

const (
	// importTimeout is how long a server may take for one pipeline of an import, which may cross a slow network.
	importTimeout = time.Minute
	// A pipeline of an import ends once it has this many steps or bytes of data.
	importSteps = 1000
	importBytes = 4 << 20
)

// OpenTarget opens the Redis at a URL for a restore or for [Store.Import], whose calls may take long. It returns the warnings
// of [Store.Inspect], and writes nothing.
func OpenTarget(ctx context.Context, rawURL string, cfg Config) (s *Store, warnings []string, err error) {
	if s, err = newStore(rawURL, cfg, importTimeout); err != nil {
		return nil, nil, err
	}
	if warnings, err = s.inspectServers(ctx); err == nil {
		err = explained(s.checkNewStore(ctx))
	}
	if err != nil {
		return nil, nil, errors.Join(err, s.Shut())
	}
	return s, warnings, nil
}

// Import copies another store to this one and verifies the copy. It returns what it copied, and calls progress after each
// round trip.
//
// No host may be running. Unless replace is set, the store must have no data other than an earlier copy of the same source
// that no host has used. So a failed import can be repeated. Until one succeeds, Inspect rejects the Redis.
func (s *Store) Import(ctx context.Context, from storedump.Source, replace bool,
	progress func(storedump.Progress)) (copied storedump.Totals, err error) {
	if err := s.beginImport(ctx, from.ID(), replace); err != nil {
		return copied, explained(err)
	}
	im := importer{store: s, from: from, progress: progress, now: time.Now()}
	if _, err = im.pass(ctx, false); err == nil {
		copied, err = im.pass(ctx, true)
	}
	if err == nil {
		err = s.endImport(ctx, from.ID())
	}
	if err != nil {
		return copied, fmt.Errorf("the copy is incomplete, and must be repeated: %w", explained(err))
	}
	return copied, nil
}

// importer reads a source twice: to write it, and to compare it with what Redis then holds.
type importer struct {
	store    *Store
	from     storedump.Source
	progress func(storedump.Progress)
	now      time.Time // from which expiry times count
}

func (im *importer) pass(ctx context.Context, verify bool) (storedump.Totals, error) {
	done := storedump.Progress{Verifying: verify}
	var pending []step
	size := 0
	flush := func() error {
		err := im.run(ctx, pending, verify)
		pending, size = nil, 0
		if err == nil {
			im.progress(done)
		}
		return err
	}
	err := im.from.Each(ctx, func(r storedump.Record) error {
		steps, err := im.stepsOf(r)
		if err != nil {
			return err
		}
		done.Add(r)
		for _, st := range steps {
			pending, size = append(pending, st), size+st.size()
		}
		if len(pending) < importSteps && size < importBytes {
			return nil
		}
		return flush()
	})
	if err == nil {
		err = flush()
	}
	return done.Totals, err
}

// run writes or verifies steps in one round trip.
func (im *importer) run(ctx context.Context, steps []step, verify bool) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	p := im.store.client.Pipeline()
	cmds := make([]*redis.Cmd, len(steps))
	for i, st := range steps {
		if verify {
			cmds[i] = p.Do(ctx, st.read...)
		} else if st.write != nil {
			p.Do(ctx, st.write...)
		}
	}
	_, err := p.Exec(ctx)
	if !verify || err != nil && !errors.Is(err, redis.Nil) {
		return err
	}
	for i, st := range steps {
		reply, err := cmds[i].Result()
		if err != nil && !errors.Is(err, redis.Nil) {
			return err
		}
		if !st.holds(reply) {
			return fmt.Errorf("verification failed: the key %s differs from what was written (%s)", st.read[1], st.read[0])
		}
	}
	return nil
}
