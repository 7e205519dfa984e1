package access

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/internal/ops/guest"
)

// maxDeltas is the number of changes that a node keeps for nodes that are behind. One that is further behind receives
// all rules.
const maxDeltas = 64

// Rules holds all bans and maintenance. It is safe for concurrent use. An update parses only the rows that it changes.
type Rules struct {
	mu          sync.RWMutex
	revision    uint64 // guarded by mu, as is the rest
	rows        rows
	bytes       int
	addresses   int                           // bans of an address
	bans        map[string]named[Ban]         // by user
	maintenance map[string]named[Maintenance] // by kind
	marks       map[string]named[mark]        // by user
	shadowed    bool                          // two rows have the same user or kind, and the maps hold only one
	deltas      []Update                      // the consecutive changes that led to revision, oldest first
	changed     chan struct{}                 // closed at the next revision
}

// named is a rule with the name of its row.
type named[T any] struct {
	row  string
	what T
}

func newRules() *Rules {
	return &Rules{rows: rows{}, bans: map[string]named[Ban]{}, maintenance: map[string]named[Maintenance]{},
		marks: map[string]named[mark]{}, changed: make(chan struct{})}
}

// isDeleted reports whether a row of an update stands for a deletion.
func isDeleted(raw json.RawMessage) bool { return len(raw) == 0 || string(raw) == "null" }

// parse returns the zero rule for a row that it cannot parse. Such a row is kept for nodes that can.
func parse(raw json.RawMessage) (one rule) {
	if json.Unmarshal(raw, &one) != nil {
		return rule{}
	}
	return one
}

// apply applies an update, and returns the active bans that it adds or changes. It returns false if the update is not
// newer, has no rows, or is a delta to another revision.
func (r *Rules) apply(n Update, now time.Time) (added []Ban, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.gainsFromLocked(n) {
		return nil, false
	}
	some := n.Rows
	if n.From == nil {
		some, r.deltas = r.diffLocked(n.Rows), nil
	} else {
		r.deltas = recent.Append(r.deltas, n, maxDeltas)
	}
	for row := range some { // all first, because a rule may have moved to another row
		r.deleteLocked(row)
	}
	for row, raw := range some {
		if isDeleted(raw) {
			continue
		}
		r.rows[row] = raw
		r.bytes += sizeOf(row, raw)
		if b := r.indexLocked(row, raw); b != nil && now.Before(b.Until) {
			added = append(added, *b)
		}
	}
	if r.shadowed {
		r.reindexLocked()
	}
	r.revision = n.Revision
	close(r.changed)
	r.changed = make(chan struct{})
	return added, true
}

// diffLocked returns the change that results in the given rows.
func (r *Rules) diffLocked(all rows) rows {
	some := rows{}
	for row, raw := range all {
		if !bytes.Equal(raw, r.rows[row]) {
			some[row] = raw
		}
	}
	for row := range r.rows {
		if _, ok := all[row]; !ok {
			some[row] = nil
		}
	}
	return some
}

func (r *Rules) deleteLocked(row string) {
	raw, ok := r.rows[row]
	if !ok {
		return
	}
	delete(r.rows, row)
	r.bytes -= sizeOf(row, raw)
	one := parse(raw)
	if b := one.Ban; b != nil && r.bans[b.User].row == row {
		delete(r.bans, b.User)
		if guest.IsAddress(b.User) {
			r.addresses--
		}
	}
	if m := one.Maintenance; m != nil && r.maintenance[m.Kind].row == row {
		delete(r.maintenance, m.Kind)
	}
	if m := one.Mark; m != nil && r.marks[m.User].row == row {
		delete(r.marks, m.User)
	}
}

// indexLocked adds a row to the maps, and returns its ban, if it has one.
func (r *Rules) indexLocked(row string, raw json.RawMessage) *Ban {
	one := parse(raw)
	if b := one.Ban; b != nil {
		had, ok := r.bans[b.User]
		r.shadowed = r.shadowed || ok
		if !ok || b.Until.After(had.what.Until) {
			r.bans[b.User] = named[Ban]{row, *b}
		}
		if !ok && guest.IsAddress(b.User) {
			r.addresses++
		}
	}
	if m := one.Maintenance; m != nil {
		_, ok := r.maintenance[m.Kind]
		r.shadowed = r.shadowed || ok
		r.maintenance[m.Kind] = named[Maintenance]{row, *m}
	}
	if m := one.Mark; m != nil {
		had, ok := r.marks[m.User]
		r.shadowed = r.shadowed || ok
		if m.At > had.what.At {
			r.marks[m.User] = named[mark]{row, *m}
		}
	}
	return one.Ban
}

// reindexLocked parses all rows again. A host writes a second row for a user only if it cannot decrypt the first.
func (r *Rules) reindexLocked() {
	clear(r.bans)
	clear(r.marks)
	clear(r.maintenance)
	r.addresses, r.shadowed = 0, false
	for row, raw := range r.rows {
		r.indexLocked(row, raw)
	}
}

func (r *Rules) currentRevision() uint64 {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.revision
}

// await waits until the rules have reached a revision, for at most d.
func (r *Rules) await(ctx context.Context, revision uint64, d time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	for {
		r.mu.RLock()
		reached, changed := r.revision >= revision, r.changed
		r.mu.RUnlock()
		if reached {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// complete returns a copy of all rules.
func (r *Rules) complete() Update {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return Update{Revision: r.revision, Rows: maps.Clone(r.rows)}
}

// since returns the update for a node that is at an earlier revision: a delta if possible.
func (r *Rules) since(revision uint64) Update {
	r.mu.RLock()
	defer r.mu.RUnlock()
	first := slices.IndexFunc(r.deltas, func(n Update) bool { return *n.From == revision })
	if first < 0 {
		return Update{Revision: r.revision, Rows: maps.Clone(r.rows)}
	}
	some := rows{}
	for _, n := range r.deltas[first:] {
		maps.Copy(some, n.Rows)
	}
	return Update{Revision: r.revision, From: &revision, Rows: some}
}

func (r *Rules) size() int {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.bytes
}

func (r *Rules) bansAddresses() bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.addresses > 0
}

// Ban returns a user's active ban, or nil. Anonymous players have no name, so they cannot be banned.
func (r *Rules) Ban(user string, now time.Time) *Ban {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.banLocked(user, now)
}

func (r *Rules) banLocked(user string, now time.Time) *Ban {
	if b, ok := r.bans[user]; ok && user != "" && now.Before(b.what.Until) {
		what := b.what // allocates only for banned users
		return &what
	}
	return nil
}

// eachBan calls f for each active ban, with the lock held.
func (r *Rules) eachBan(now time.Time, f func(Ban)) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	for _, b := range r.bans {
		if now.Before(b.what.Until) {
			f(b.what)
		}
	}
}

func (r *Rules) countBans(now time.Time) (n int) {
	r.eachBan(now, func(Ban) { n++ })
	return n
}

// Bans returns the active bans, newest first.
func (r *Rules) Bans(now time.Time) []Ban {
	all := []Ban{}
	r.eachBan(now, func(b Ban) { all = append(all, b) })
	slices.SortFunc(all, func(a, b Ban) int {
		if c := b.Since.Compare(a.Since); c != 0 {
			return c
		}
		return strings.Compare(a.User, b.User)
	})
	return all
}

// Closed returns the maintenance that applies to a kind, or nil.
func (r *Rules) Closed(kind string) *Maintenance {
	r.mu.RLock()
	defer r.mu.RUnlock()
	for _, k := range []string{kind, ""} {
		if m, ok := r.maintenance[k]; ok {
			what := m.what // allocates only for closed kinds
			return &what
		}
	}
	return nil
}

// Maintenance returns all active maintenance, sorted by kind.
func (r *Rules) Maintenance() []Maintenance {
	r.mu.RLock()
	defer r.mu.RUnlock()
	all := []Maintenance{}
	for _, kind := range slices.Sorted(maps.Keys(r.maintenance)) {
		all = append(all, r.maintenance[kind].what)
	}
	return all
}
