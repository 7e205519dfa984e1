package memstore

import (
	"bytes"
	"context"
	"maps"
	"slices"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Room is the store's record of a room.
type Room struct {
	Claim    snapshot.Claim
	Holder   snapshot.Holder
	Closed   bool
	Seq      uint64 // of the last save under Claim
	Data     []byte // the checkpoint, or nil
	Previous []byte // the checkpoint before, or nil
	Journal  snapshot.Journal
	Note     []byte
	Noted    uint64 // the number of Note

	created   bool       // Claim started the room empty
	reclaimed bool       // a live copy made the record, after the store had lost the room
	mended    wire.Epoch // of the claim that set a checkpoint aside
}

// stateless reports whether nothing is left of a lost room but its record.
func (r *Room) stateless() bool {
	return r.reclaimed && !r.Closed && r.Data == nil && r.Journal.Last() == 0
}

func (r *Room) save(seq uint64, data []byte, covers uint64) {
	if seq > r.Seq {
		r.Seq, r.Previous, r.Data, r.Journal = seq, r.Data, append([]byte{}, data...), r.Journal.After(covers)
	}
}

func (s *Store) room(id wire.RoomID) (Room, bool) {
	if r := s.data.rooms[id]; r != nil {
		return *r, true
	}
	return Room{}, false
}

func (s *Store) put(r Room) { s.data.rooms[r.Claim.Room] = &r }

func cloneJournal(j snapshot.Journal) snapshot.Journal {
	out := snapshot.Journal{Base: j.Base}
	for _, e := range j.Entries {
		out.Entries = append(out.Entries, bytes.Clone(e))
	}
	return out
}

// Save implements snapshot.Store.
func (c *Client) Save(ctx context.Context, reqs []snapshot.SaveRequest) ([]error, error) {
	return batch(ctx, c, "Save", reqs, func(s *Store, q snapshot.SaveRequest) error {
		return s.update(q.Claim, q.Check(s.maxBytes), func(r *Room) error {
			r.save(q.Seq, q.Data, q.Journal)
			return nil
		})
	})
}

// Append implements snapshot.Store.
func (c *Client) Append(ctx context.Context, reqs []snapshot.AppendRequest) ([]error, error) {
	return batch(ctx, c, "Append", reqs, func(s *Store, q snapshot.AppendRequest) error {
		return s.update(q.Claim, q.Check(), func(r *Room) error {
			j := &r.Journal
			if q.First > j.Last()+1 {
				return snapshot.ErrGap
			}
			added := q.Entries[min(j.Last()+1-q.First, uint64(len(q.Entries))):]
			if len(j.Entries)+len(added) > snapshot.MaxJournalEntries {
				return snapshot.ErrTooBig
			}
			j.Entries = slices.Clip(j.Entries) // snapshots share the array
			for _, e := range added {
				j.Entries = append(j.Entries, append([]byte{}, e...))
			}
			return nil
		})
	})
}

// Note implements snapshot.Store.
func (c *Client) Note(ctx context.Context, reqs []snapshot.NoteRequest) ([]error, error) {
	return batch(ctx, c, "Note", reqs, func(s *Store, q snapshot.NoteRequest) error {
		return s.update(q.Claim, q.Check(), func(r *Room) error {
			if q.Number > r.Noted {
				r.Noted, r.Note = q.Number, append([]byte(nil), q.Note...)
			}
			return nil
		})
	})
}

// Mend implements snapshot.Store. What it sets aside is dropped.
func (c *Client) Mend(ctx context.Context, reqs []snapshot.MendRequest) ([]snapshot.MendResult, error) {
	return batch(ctx, c, "Mend", reqs, func(s *Store, q snapshot.MendRequest) (res snapshot.MendResult) {
		res.Err = s.update(q.Claim, q.Check(), func(r *Room) error {
			switch j := &r.Journal; {
			case q.Entry > j.Base && q.Entry <= j.Last():
				j.Entries = j.Entries[:q.Entry-1-j.Base]
			case q.Entry > 0 || r.mended == q.Claim.Epoch:
			case r.Previous == nil:
				return snapshot.ErrMissing
			default:
				r.Data, r.Previous, r.mended = r.Previous, nil, q.Claim.Epoch
				r.Journal = snapshot.Journal{Base: j.Last()}
			}
			res.Data, res.Journal = bytes.Clone(r.Data), cloneJournal(r.Journal)
			return nil
		})
		return res
	})
}

// Load implements snapshot.Store.
func (c *Client) Load(ctx context.Context, rooms []wire.RoomID) ([]snapshot.LoadResult, error) {
	return batch(ctx, c, "Load", rooms, func(s *Store, id wire.RoomID) snapshot.LoadResult {
		r, found := s.room(id)
		switch {
		case !found:
			return snapshot.LoadResult{Err: snapshot.ErrNoRoom}
		case r.stateless():
			return snapshot.LoadResult{Claim: r.Claim, Holder: r.Holder, Err: snapshot.ErrMissing}
		}
		return snapshot.LoadResult{
			Claim: r.Claim, Holder: r.Holder, Closed: r.Closed,
			Data: bytes.Clone(r.Data), Journal: cloneJournal(r.Journal), Note: bytes.Clone(r.Note),
		}
	})
}

// List implements snapshot.Store. It lists rooms by name, and its cursor is the last name of a page.
func (c *Client) List(ctx context.Context, cursor string, most int) ([]snapshot.Entry, string, error) {
	most = min(max(most, 1), 1000)
	page, err := call(ctx, c, "List", func(s *Store) (page []snapshot.Entry, err error) {
		if cursor != "" {
			if _, err := wire.ParseRoom(cursor); err != nil {
				return nil, snapshot.ErrBadRequest
			}
		}
		for _, id := range slices.Sorted(maps.Keys(s.data.rooms)) {
			if r := s.data.rooms[id]; string(id) > cursor && len(page) < most {
				page = append(page, snapshot.Entry{Claim: r.Claim, Holder: r.Holder, Closed: r.Closed, Bytes: int64(len(r.Data))})
			}
		}
		return page, nil
	})
	if len(page) < most {
		return page, "", err
	}
	return page, string(page[most-1].Claim.Room), nil
}

// capacity is the limit that Fill reports. The store does not enforce it.
const capacity = 1 << 30

// Fill implements snapshot.Measured. It counts names and checkpoints.
func (c *Client) Fill(ctx context.Context) ([]snapshot.Fill, error) {
	return call(ctx, c, "Fill", func(s *Store) ([]snapshot.Fill, error) {
		fill := snapshot.Fill{Part: "memory", Limit: capacity}
		for id, r := range s.data.rooms {
			fill.Used += int64(len(id) + len(r.Data) + len(r.Previous))
		}
		return []snapshot.Fill{fill}, nil
	})
}
