package access

import (
	"bytes"
	"context"

	"github.com/limpet-games/limpet/snapshot"
)

// MaxMarks is the number of users whose marks are kept. Their rows do not count towards MaxBytes.
const MaxMarks = 4096

// mark says that some of a user's guest tokens have ended, so that a gateway must check again those which it last checked
// before the revision At. The mark without a user is the floor: it stands for all dropped marks, and applies to everybody.
type mark struct {
	User string `json:"user,omitempty"`
	At   uint64 `json:"at"`
}

func isMark(raw []byte) bool { return bytes.HasPrefix(raw, []byte(`{"mark":`)) }

// HasMarks reports whether the rules in a store have any mark, which means that its game has accounts.
func HasMarks(ctx context.Context, store snapshot.Tables) (bool, error) {
	t, err := store.Table(ctx, table, 0)
	for _, raw := range t.Rows {
		if isMark(raw) {
			return true, nil
		}
	}
	return false, err
}

// sizeOf returns what a row counts towards MaxBytes.
func sizeOf(row string, raw []byte) int {
	if isMark(raw) {
		return 0
	}
	return len(row) + len(raw)
}

// Mark marks a user. It returns once the change is durable.
func (k *Keeper) Mark(ctx context.Context, user string) (Update, error) {
	return k.change(ctx, func(r *Rules) (rows, error) { return r.markLocked(user, k.next(r.revision)) })
}

// markLocked returns the change that marks a user. At the limit, the oldest mark becomes the floor.
func (r *Rules) markLocked(user string, at uint64) (rows, error) {
	had, marked := r.marks[user]
	some, err := setRow(had.row, rule{Mark: &mark{user, at}})
	floor, hasFloor := r.marks[""]
	if err != nil || marked || len(r.marks) < MaxMarks {
		return some, err
	}
	oldest := named[mark]{what: mark{At: at}}
	for of, m := range r.marks {
		if of != "" && m.what.At < oldest.what.At {
			oldest = m
		}
	}
	if hasFloor {
		some[floor.row] = nil
	}
	raised, err := setRow(oldest.row, rule{Mark: &mark{At: max(oldest.what.At, floor.what.At)}})
	some[oldest.row] = raised[oldest.row]
	return some, err
}

// Marks is what the rules say about one user's guest tokens. All fields are revisions, and 0 if nobody was ever marked.
type Marks struct {
	Own, Floor uint64
	Current    uint64 // of the rules
}

// Marks returns the marks that apply to a user.
func (k *Keeper) Marks(user string) Marks {
	r := k.rules
	r.mu.RLock()
	defer r.mu.RUnlock()
	if len(r.marks) == 0 {
		return Marks{}
	}
	return Marks{Own: r.marks[user].what.At, Floor: r.marks[""].what.At, Current: r.revision}
}

// MarkedSince returns the users that were marked after a revision, with "" for the floor. It also returns the current
// revision, and a channel that is closed at the next.
func (k *Keeper) MarkedSince(since uint64) (users []string, current uint64, changed <-chan struct{}) {
	r := k.rules
	r.mu.RLock()
	defer r.mu.RUnlock()
	for user, m := range r.marks {
		if m.what.At > since {
			users = append(users, user)
		}
	}
	return users, r.revision, r.changed
}
