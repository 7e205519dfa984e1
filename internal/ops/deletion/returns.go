package deletion

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/internal/base/userroom"
	"github.com/limpet-games/limpet/wire"
)

// returnTime exceeds the time that an import or a restore of one room can take.
const returnTime = time.Minute

// Return describes earlier data that an import, an undo or a restore puts into a room. Call [Queue.Before] first, and
// [Queue.After] if the room may have changed.
type Return struct {
	Room   wire.RoomID     `json:"room"`
	Source wire.RoomID     `json:"source,omitempty"` // the room that had the data, if that is another
	AsOf   time.Time       `json:"as_of"`            // the data is not older than this
	Part   json.RawMessage `json:"part,omitempty"`   // if set, only the users that this mentions return
	DryRun bool            `json:"dry_run,omitempty"`
	Global bool            `json:"-"` // the room handles rooms.UserDeleted for all users; otherwise it is one user's
}

// Before refuses the data of a deleted user's own room, with reason.UserDeleted. For a global room, it stores which
// deletions to repeat, in case After is never called.
func (q *Queue) Before(ctx context.Context, ret Return) error {
	if !ret.Global {
		owner := ret.Room
		if ret.Source != "" {
			owner = ret.Source
		}
		r, deleted, err := q.records.covering(ctx, owner.Name(), ret.AsOf)
		if err == nil && deleted {
			return refusal(r)
		}
		return err
	}
	users, err := q.returning(ctx, ret)
	if err != nil || ret.DryRun {
		return err
	}
	return q.storeRepeats(ctx, users, string(ret.Room))
}

// After deletes again the users who have returned. A user's own room has one only if the deletion has overtaken Before.
func (q *Queue) After(ctx context.Context, ret Return) error {
	users, err := q.returning(ctx, ret)
	if err != nil {
		return err
	}
	var room string
	if ret.Global {
		room = string(ret.Room)
	}
	if err := q.storeRepeats(ctx, users, room); err != nil {
		return err
	}
	for _, r := range slices.SortedFunc(maps.Keys(users), func(a, b record) int { return strings.Compare(a.hash, b.hash) }) {
		if err := q.repeat(ctx, repeat{record: r, room: room}, users[r]); err != nil {
			return err
		}
		if !ret.Global {
			return refusal(r)
		}
	}
	return nil
}

func refusal(r record) error {
	text := fmt.Sprintf("the user was deleted on %s UTC, and earlier data does not return", time.UnixMilli(r.at).UTC().Format(time.DateTime))
	return reason.With(wire.Refuse(wire.CodeBadRequest, text), reason.UserDeleted)
}

func (q *Queue) storeRepeats(ctx context.Context, users map[record]string, room string) error {
	rows := map[string][]byte{}
	for r := range users {
		rows[repeat{record: r, room: room}.String()] = dueAt(q.cfg.Now().Add(returnTime))
	}
	return setRows(ctx, q.records.raw, repeatTable, rows)
}

// returning returns the deleted users that the data may have, by their latest records.
func (q *Queue) returning(ctx context.Context, ret Return) (map[record]string, error) {
	if !ret.Global {
		r, deleted, err := q.records.covering(ctx, ret.Room.Name(), ret.AsOf)
		ownData := ret.Source == "" || ret.Source == ret.Room
		if err != nil || !deleted || !ownData {
			return nil, err
		}
		return q.records.users(ctx, []record{r})
	}
	latest := map[string]record{}
	for _, table := range recordTables() {
		t, err := q.records.read(ctx, table)
		if err != nil {
			return nil, err
		}
		for _, r := range t.all {
			if r.covers(ret.AsOf) && r.at > latest[r.hash].at {
				latest[r.hash] = r
			}
		}
	}
	users, err := q.records.users(ctx, slices.Collect(maps.Values(latest)))
	if err != nil || ret.Part == nil {
		return users, err
	}
	part, err := document.Parse(ret.Part)
	if err != nil {
		return nil, wire.Refuse(wire.CodeBadRequest, "state: "+err.Error())
	}
	text := string(document.Encode(part)) // with the same escapes as the IDs
	maps.DeleteFunc(users, func(_ record, user string) bool {
		quoted := string(document.Encode(user))
		return !userroom.HasWord(text, quoted[1:len(quoted)-1]) && !userroom.HasWord(text, userroom.Name(user))
	})
	return users, nil
}
