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
	err := s.viewRooms(ctx, func(tx *conn, l layout, confine confiner) error {
		drafts, keys := map[int64]*draft{}, make([]int64, len(rooms))
		for i, room := range rooms {
			r, err := l.readRoom(tx, room)
			if err == nil && r.spooled {
				err = tx.QueryRow("SELECT key FROM spooled WHERE name = ?", string(room)).Scan(&keys[i])
				drafts[keys[i]] = &draft{claim: r.claim(), seq: uint64(r.seq), data: r.data, journal: r.journal, rewound: r.rewound}
			}
			if err != nil {
				out[i] = snapshot.LoadResult{}
				if out[i].Err, err = confine(room, err); err != nil {
					return err
				}
				continue
			}
			out[i] = r.result()
			if r.rewound && !r.spooled {
				s.damage.rewound(room)
			}
		}
		if len(drafts) == 0 {
			return nil
		}
		unreadable := l.replay(tx, drafts, &s.damage)
		for i, key := range keys {
			if key == 0 {
				continue
			}
			verdict, err := confine(rooms[i], unreadable)
			if err != nil {
				return err
			}
			out[i].Data, out[i].Journal, out[i].Err = drafts[key].data, drafts[key].journal, verdict
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("load rooms: %w", err)
	}
	return out, nil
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
