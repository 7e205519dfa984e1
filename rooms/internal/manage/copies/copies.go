package copies

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// maxCopies limits a room's copies of each cause, so that no cause displaces those of another.
const maxCopies = 32

// maxFill is the share of the store's capacity above which a cause gets no copies, so that they do not take the space
// that rooms need. An edit or a loss of data does not proceed without its copy.
var maxFill = map[api.Cause]float64{api.CauseDeploy: 0.9, api.CauseEnd: 0.9, api.CauseMessage: 0.9, api.CauseMessaged: 0.9}

// ErrNoSpace means that a copy was not kept because the store is nearly full.
var ErrNoSpace = errors.New("the store is too full for copies")

func (k *Keeper) hasSpace(cause api.Cause) bool {
	limit, limited := maxFill[cause]
	return !limited || k.cfg.Host.StoreFill() < limit
}

// entriesOf returns the copies of each room, the oldest first.
func (k *Keeper) entriesOf(ctx context.Context, rooms []wire.RoomID) ([][]entry, error) {
	all := make([][]entry, len(rooms))
	if len(rooms) == 0 {
		return all, nil
	}
	listed, err := k.cfg.Store.ListCopies(ctx, rooms)
	if err != nil {
		return nil, err
	}
	for i, copies := range listed {
		for _, c := range copies {
			if strings.HasPrefix(c.Key, markPrefix) {
				continue
			}
			e, err := parseKey(c)
			if err != nil { // the other rooms of the batch must not fail
				k.cfg.Log.Error().Err(err).Msg("ignoring a damaged copy")
				continue
			}
			if e.hasEdit() {
				mark := e.mark(nil).Key
				e.unconfirmed = slices.ContainsFunc(copies, func(c snapshot.Copy) bool { return c.Key == mark })
				e.Applied = !e.unconfirmed
			}
			all[i] = append(all[i], e)
		}
		slices.SortFunc(all[i], byTime)
	}
	return all, nil
}

func byTime(a, b entry) int { return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Key, b.Key)) }

func (k *Keeper) awaitEntries(ctx context.Context, room wire.RoomID) ([]entry, error) {
	return persist(ctx, func() ([]entry, error) { return k.lists.Do(ctx, room) })
}

// Keep stores a copy, and retries for up to two seconds. A copy with api.CauseEnd replaces an earlier one of its
// incarnation, and fails with ErrNoSpace if the store is nearly full.
func (k *Keeper) Keep(ctx context.Context, c Copy) error {
	if isEmpty(c.StoredCopy) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, keepTimeout)
	defer cancel()
	if c.Change == "" {
		d, err := k.currentDeploy(ctx)
		if err != nil {
			return err
		}
		c.Change = d.ID
	}
	if err := checkID(c.Change); err != nil {
		return err
	}
	have, err := k.awaitEntries(ctx, c.Claim.Room)
	if err != nil {
		return err
	}
	err = k.add(ctx, c, have, KeptFor)
	if errors.Is(err, ErrNoSpace) {
		k.skip(c.Cause, c.Claim.Room, err)
	}
	return err
}

func checkID(change string) error {
	if _, err := strconv.ParseUint(change, 36, 64); err != nil {
		return wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("%.40q is not the ID of a change", change))
	}
	return nil
}

// add stores a copy after those that its room has, and deletes the one that it displaces.
func (k *Keeper) add(ctx context.Context, c Copy, have []entry, lifetime time.Duration) error {
	return k.put(ctx, nextEntry(c, have, k.now(), lifetime), c, have)
}

// nextEntry describes a copy that follows those that its room has.
func nextEntry(c Copy, have []entry, at time.Time, lifetime time.Duration) entry {
	if n := len(have); n > 0 && !at.After(have[n-1].Time) { // their order must not depend on the hosts' clocks
		at = have[n-1].Time.Add(time.Millisecond)
	}
	saved, err := SavedAt(c.StoredCopy)
	if err != nil || saved.After(at) { // another build may be able to read it
		saved = at
	}
	e := entry{Copy: api.Copy{Cause: c.Cause, Change: c.Change, Time: at, Saved: saved, Expires: at.Add(lifetime)},
		room: c.Claim.Room, incarnation: c.Claim.Incarnation, checksum: checksum(c.StoredCopy)}
	e.Key = e.formatKey()
	return e
}

// put is like add, for a copy that has its entry.
func (k *Keeper) put(ctx context.Context, e entry, c Copy, have []entry) error {
	if !k.hasSpace(c.Cause) {
		return ErrNoSpace
	}
	data, err := c.encode()
	if err != nil {
		return err
	}
	writes := []snapshot.Copy{e.inStore(data)}
	if old, found := displacedBy(e, have); found {
		writes = append(writes, old.inStore(nil))
	}
	if err := k.write(ctx, writes...); err != nil {
		return err
	}
	k.kept.WithLabelValues(string(c.Cause)).Inc()
	return nil
}

// write stores and deletes copies, and retries until ctx is done.
func (k *Keeper) write(ctx context.Context, all ...snapshot.Copy) error {
	_, err := persist(ctx, func() (struct{}, error) { return k.writes.Do(ctx, all) })
	return err
}

// displacedBy returns the copy that gives way to a new one. The first copy of each change goes last, because it has what
// the change has destroyed, however often the room has been closed or has moved between builds since.
func displacedBy(next entry, have []entry) (entry, bool) {
	if last, found := latestOfMessages(have, next.Change); found && next.Cause == api.CauseMessaged && last.Cause == next.Cause {
		return last, true
	}
	rivals := slices.DeleteFunc(slices.Clone(have), func(e entry) bool { return e.Cause != next.Cause })
	for _, e := range rivals {
		if e.Cause == api.CauseEnd && e.incarnation == next.incarnation {
			return e, true
		}
	}
	if len(rivals) < maxCopies {
		return entry{}, false
	}
	seen := map[string]bool{}
	for _, e := range rivals {
		if e.Change != "" && seen[e.Change] {
			return e, true
		}
		seen[e.Change] = true
	}
	return slices.MinFunc(rivals, func(a, b entry) int { return a.Expires.Compare(b.Expires) }), true
}

// skip reports that a room goes on without a copy.
func (k *Keeper) skip(cause api.Cause, room wire.RoomID, why error) {
	k.skipped.WithLabelValues(string(cause)).Inc()
	if !k.missed.Swap(true) {
		k.cfg.Log.Error().Err(why).Str("room", string(room)).Msg("failed to keep a copy: some rooms cannot be restored to before this deploy")
	}
}

// List returns a room's copies, the oldest first. They include its originals; see migrate.go.
func (k *Keeper) List(ctx context.Context, room wire.RoomID) ([]api.Copy, error) {
	all, _, err := k.withOriginals(ctx, room)
	return describe(all), err
}

func describe(all []entry) []api.Copy {
	copies := make([]api.Copy, len(all))
	for i, e := range all {
		copies[i] = e.Copy
	}
	return copies
}

// Load returns a copy that List has named, or snapshot.ErrNoCopy.
func (k *Keeper) Load(ctx context.Context, room wire.RoomID, key string) (Copy, error) {
	all, originals, err := k.withOriginals(ctx, room)
	if err != nil {
		return Copy{}, err
	}
	if l, is := originals[key]; is {
		return fromOriginal(l), l.Err
	}
	i := slices.IndexFunc(all, func(e entry) bool { return e.Key == key })
	if i < 0 {
		return Copy{}, snapshot.ErrNoCopy
	}
	return k.load(ctx, all[i])
}

func (k *Keeper) load(ctx context.Context, e entry) (Copy, error) {
	data, err := k.cfg.Store.LoadCopy(ctx, e.inStore(nil))
	if err != nil {
		return Copy{}, err
	}
	return e.decode(data)
}

// Delete deletes the copies of a room that match.
func (k *Keeper) Delete(ctx context.Context, room wire.RoomID, match func(api.Copy) bool) error {
	all, originals, err := k.withOriginals(ctx, room)
	if err != nil {
		return err
	}
	var deletes []snapshot.Copy
	for _, e := range all {
		switch l, isOriginal := originals[e.Key]; {
		case !match(e.Copy):
		case isOriginal:
			errs, err := k.cfg.Store.Close(ctx, []snapshot.CloseRequest{{Claim: l.Claim}})
			if err := errors.Join(append(errs, err)...); err != nil {
				return err
			}
		case e.unconfirmed:
			deletes = append(deletes, e.inStore(nil), e.mark(nil))
		default:
			deletes = append(deletes, e.inStore(nil))
		}
	}
	if len(deletes) == 0 {
		return nil
	}
	return k.cfg.Store.PutCopies(ctx, deletes)
}

// Before returns the copy from before a change first touched a room or, if it has lost some of the room's data, from before
// that. The error may be snapshot.ErrNoCopy. It needs only Config.Store, and not Run.
func (k *Keeper) Before(ctx context.Context, room wire.RoomID, change string) (Copy, error) {
	listed, err := k.entriesOf(ctx, []wire.RoomID{room})
	if err != nil {
		return Copy{}, err
	}
	all := slices.DeleteFunc(listed[0], func(e entry) bool { return e.Change != change })
	if len(all) == 0 {
		return Copy{}, snapshot.ErrNoCopy
	}
	firstLoss := slices.IndexFunc(all, func(e entry) bool { return e.Cause == api.CauseLoss })
	return k.load(ctx, all[max(firstLoss, 0)])
}

// CountLossy counts the copies that the listed rooms have because a build has lost their data, by kind.
func (k *Keeper) CountLossy(ctx context.Context, listed []snapshot.Entry) (map[string]int64, error) {
	since := k.now().Add(-KeptFor)
	recent := slices.DeleteFunc(slices.Clone(listed), func(e snapshot.Entry) bool { return e.Closed || !claimedSince(e, since) })
	all, err := k.entriesOf(ctx, namesOf(recent))
	counts := map[string]int64{}
	for _, e := range slices.Concat(all...) {
		if e.Cause == api.CauseLoss {
			counts[e.room.Kind()]++
		}
	}
	return counts, err
}
