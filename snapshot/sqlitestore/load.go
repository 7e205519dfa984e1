package sqlitestore

import (
	"context"
	"fmt"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Load implements [snapshot.Store].
func (s *Store) Load(ctx context.Context, rooms []wire.RoomID) ([]snapshot.LoadResult, error) {
	out := make([]snapshot.LoadResult, len(rooms))
	err := despiteFlushes(func(missed missedFiles) error {
		return s.viewRooms(ctx, func(tx *conn, l layout, confine confiner) error {
			logged, spooled := newReplayed("_logged"), newReplayed("spooled")
			for i, room := range rooms {
				r, err := l.readRoom(tx, room)
				out[i] = r.result()
				switch {
				case err != nil:
				case r.logged:
					err = logged.add(tx, i, r)
				case r.spooled:
					err = spooled.add(tx, i, r)
				case r.rewound:
					out[i].Err = behindError{s.behindInRows(room)}
				}
				if err != nil {
					out[i] = snapshot.LoadResult{}
					if out[i].Err, err = confine(room, err); err != nil {
						return err
					}
				}
			}
			if err := logged.complete(out, confine, func() error { return s.logs.replay(tx, logged.drafts, &s.behind, missed) }); err != nil {
				return err
			}
			return spooled.complete(out, confine, func() error { return l.replaySpools(tx, spooled.drafts, &s.damage) })
		})
	})
	if err != nil {
		return nil, fmt.Errorf("load rooms: %w", err)
	}
	return out, nil
}

// replayed is the rooms of a Load that are in the table _logged, or those in spooled.
type replayed struct {
	table  string
	drafts map[int64]*draft // their changes are the whole room
	keys   map[int]int64    // by the index of the result
}

func newReplayed(table string) replayed { return replayed{table, map[int64]*draft{}, map[int]int64{}} }

func (p replayed) add(tx *conn, i int, r row) error {
	var key int64
	if err := tx.QueryRow("SELECT key FROM "+p.table+" WHERE name = ?", string(r.name)).Scan(&key); err != nil {
		return err
	}
	p.keys[i], p.drafts[key] = key, &draft{claim: r.claim(), seq: uint64(r.seq), data: r.data, journal: r.journal, rewound: r.rewound}
	return nil
}

// complete has the records replayed, and puts the drafts into the results.
func (p replayed) complete(out []snapshot.LoadResult, confine confiner, replay func() error) error {
	if len(p.keys) == 0 {
		return nil
	}
	unreadable := replay()
	for i, key := range p.keys {
		d := p.drafts[key]
		verdict, err := confine(d.claim.Room, unreadable)
		if err != nil {
			return err
		}
		if verdict == nil && d.behind != nil {
			verdict = behindError{d.behind}
		}
		out[i].Data, out[i].Journal, out[i].Err = d.data, d.journal, verdict
	}
	return nil
}

func (r *row) result() snapshot.LoadResult {
	if r.epoch == 0 {
		return snapshot.LoadResult{Err: snapshot.ErrNoRoom}
	}
	l := snapshot.LoadResult{Claim: r.claim(), Holder: snapshot.Holder(r.holder), Closed: r.closed > 0, Data: r.data, Journal: r.journal, Note: r.note}
	if r.stateless() {
		l.Err = snapshot.ErrMissing
	}
	return l
}
