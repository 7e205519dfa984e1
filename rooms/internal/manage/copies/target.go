package copies

import (
	"cmp"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/snapshot"
)

// target is a change that is to be taken back.
type target struct {
	api.Change
	// ids has its ID. A bad build is bad whenever it runs, so for a deploy it also has the later ones of the same program.
	ids   map[string]bool
	since time.Time // of the first of ids
}

// records is the table of changes as one search has read it.
type records struct {
	keeper  *Keeper
	all     []api.Change       // the oldest first
	targets map[string]*target // the results of target
}

func indexOf(all []api.Change, id string) (int, bool) {
	return slices.BinarySearchFunc(all, id, func(c api.Change, id string) int { return cmp.Compare(c.ID, id) })
}

// get returns the record with an ID, which is zero if it is not kept.
func (r *records) get(id string) api.Change {
	if i, found := indexOf(r.all, id); found {
		return r.all[i]
	}
	return api.Change{}
}

// target returns the change with an ID, or nil.
func (r *records) target(id string) *target {
	i, found := indexOf(r.all, id)
	if !found || r.targets[id] != nil {
		return r.targets[id]
	}
	t := &target{Change: r.all[i], ids: map[string]bool{id: true}}
	first := startOfRollout(t.Change, r.all[:i])
	i, _ = indexOf(r.all, first.ID)
	t.since, t.Expired = first.Time, r.keeper.expired(first, r.all[i+1:])
	for _, c := range r.all[i:] {
		if t.IsDeploy() && c.IsDeploy() && sameProgram(t.Change, c) {
			t.ids[c.ID], t.Incomplete = true, t.Incomplete || c.Incomplete
		}
	}
	r.targets[id] = t
	return t
}

// startOfRollout returns the first record of the rollout that c belongs to. An old host that restarts in the middle of one
// splits it with a record of its own, which never finishes. A deploy that has been taken back is over, however soon its
// program returns.
func startOfRollout(c api.Change, earlier []api.Change) api.Change {
	deploys := deploysBeside(c, earlier)
	for n := len(deploys); n >= 2 && deploys[n-1].Finished.IsZero() && sameProgram(c, deploys[n-2]); n -= 2 {
		takesBack := func(r api.Change) bool { return r.Action == api.ActionRestore && r.Before == deploys[n-2].ID }
		if slices.ContainsFunc(earlier, takesBack) {
			break
		}
		c = deploys[n-2]
	}
	return c
}

func (t *target) owns(e entry) bool { return t.ids[e.Change] }

// span is an api.Span, by the indexes of a room's copies. The index after the last stands for the current state.
type span struct{ from, to int }

func (s span) contains(i int) bool  { return s.from < i && i < s.to }
func (s span) overlaps(o span) bool { return s.from < o.to && o.from < s.to }

// influence is how a change acts on a room at some point of its past.
type influence int

const (
	noInfluence  influence = iota
	direct                 // its build runs the room, or it has edited the room
	byMessages             // its build sends the room messages
	pastMessages           // the same, up to the last message that a copy has
)

// trail is what a change has done to a room.
type trail struct {
	spans []span
	ended int // the index of the last state, if the change has ended the room and it is not back; otherwise -1
}

// trace follows the target through the copies of a room.
func (t *target) trace(room snapshot.Entry, have []entry) trail {
	var spans []span
	now := noInfluence
	end := func(i int, next influence) {
		if !t.IsDeploy() { // an edit's span lasts
			return
		}
		if now == direct || now == byMessages {
			spans[len(spans)-1].to = i
		}
		now = next
	}
	begin := func(i int, next influence) {
		if now == noInfluence {
			spans = append(spans, span{from: i})
		}
		spans[len(spans)-1].to, now = len(have), next // a host that restarts may not have copied the last messages
	}
	for i, e := range have {
		switch {
		case e.Cause == api.CauseEnd:
			end(i, noInfluence)
			switch isBack := !room.Closed && e.incarnation == room.Claim.Incarnation; {
			case isBack:
			case t.owns(e): // later copies are of other rooms with this name
				return trail{spans, i}
			case t.IsDeploy(): // what it did to that room does not concern the next of this name
				spans = nil
			}
		case e.ofDeploy() && !t.owns(e):
			end(i, noInfluence)
		case now == direct:
		case e.Cause == api.CauseEdit && !t.owns(e): // the room restarts, and is copied again before the next message
			end(i, noInfluence)
		case !t.owns(e):
		case e.Cause == api.CauseMessage:
			begin(i, byMessages)
		case e.Cause != api.CauseMessaged:
			begin(i, direct)
		case now == byMessages:
			end(i, pastMessages)
		}
	}
	return trail{spans, -1}
}

// describe sets the spans and the end of r.
func (t *target) describe(r *api.RoomCopies, done trail, have []entry) {
	if done.ended >= 0 {
		r.Ended = have[done.ended].Key
	}
	for _, s := range done.spans {
		described := api.Span{Before: have[s.from].Key}
		if s.to < len(have) {
			described.After = have[s.to].Key
		}
		for _, e := range have[s.from+1 : s.to] {
			if t.IsDeploy() && e.hasEdit() && !e.unconfirmed {
				described.Edits = append(described.Edits, e.Key)
			}
		}
		r.Spans = append(r.Spans, described)
	}
}
