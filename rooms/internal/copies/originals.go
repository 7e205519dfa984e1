package copies

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Release 0.10.0 stores a few copies as archived rooms, which it calls originals. This file reads those as copies, and
// gives the copies that it would have kept their old names, for the commands of that release.

// BeforeImport is the Origin.Why of the original that an import keeps. It is stored, so it must not change.
const BeforeImport = "an operator has replaced its state"

// withOriginals returns a room's copies and originals, the oldest first, and the originals by their key, which is their name.
func (k *Keeper) withOriginals(ctx context.Context, room wire.RoomID) ([]entry, map[string]snapshot.LoadResult, error) {
	listed, err := k.entriesOf(ctx, []wire.RoomID{room})
	if err != nil {
		return nil, nil, err
	}
	loaded, err := k.cfg.Store.Load(ctx, snapshot.OriginalNames(room))
	if err != nil {
		return nil, nil, err
	}
	all, originals := listed[0], map[string]snapshot.LoadResult{}
	for _, l := range loaded {
		if errors.Is(l.Err, snapshot.ErrUnknown) {
			return nil, nil, l.Err
		}
		c, key := fromOriginal(l), string(l.Claim.Room)
		if interrupted := l.Err == nil && isEmpty(c.StoredCopy); interrupted || l.Closed || c.Claim.Room != room {
			continue
		}
		originals[key] = l
		all = append(all, entry{room: room, incarnation: c.Claim.Incarnation,
			Copy: api.Copy{Key: key, Cause: c.Cause, Time: c.Time, Saved: c.Time, Expires: c.Time.Add(KeptFor)}})
	}
	slices.SortFunc(all, byTime)
	return all, originals, nil
}

func fromOriginal(l snapshot.LoadResult) Copy {
	o, _ := snapshot.ReadOrigin(l.Note)
	c := Copy{StoredCopy: Stored(l), Cause: api.CauseLoss, Why: o.Why, Time: o.At}
	c.Claim, c.Note = snapshot.Claim{Room: o.Room, Incarnation: o.Incarnation, Epoch: o.Epoch}, o.Note
	if o.Why == BeforeImport {
		c.Cause = api.CauseEdit
	}
	return c
}

func (c Copy) origin() snapshot.Origin {
	return snapshot.Origin{Room: c.Claim.Room, Incarnation: c.Claim.Incarnation, Epoch: c.Claim.Epoch, At: c.Time, Why: c.Why,
		Expires: c.Time.Add(KeptFor)}
}

// hasLostData reports whether a copy has data that its room has certainly lost.
func (e entry) hasLostData() bool { return e.Cause == api.CauseLoss || e.Cause == api.CauseEnd }

func latestEdit(all []entry) (entry, bool) {
	for _, e := range slices.Backward(all) {
		if e.Cause == api.CauseEdit {
			return e, true
		}
	}
	return entry{}, false
}

// aliases gives the names that no original has to the room's copies with lost data, and to that of its latest edit. If
// there are too many, the last name goes to the latest.
func (k *Keeper) aliases(ctx context.Context, room wire.RoomID) (map[wire.RoomID]entry, error) {
	all, originals, err := k.withOriginals(ctx, room)
	if err != nil {
		return nil, err
	}
	isOriginal := func(key string) bool { return originals[key].Claim.Room != "" }
	free := slices.DeleteFunc(snapshot.OriginalNames(room), func(name wire.RoomID) bool { return isOriginal(string(name)) })
	edit, _ := latestEdit(all)
	named := map[wire.RoomID]entry{}
	for _, e := range all {
		hasName := slices.ContainsFunc(all, func(o entry) bool { return isOriginal(o.Key) && o.Time.Equal(e.Time) })
		if wanted := e.hasLostData() || e.Key == edit.Key; wanted && !hasName && len(free) > 0 {
			named[free[min(len(named), len(free)-1)]] = e
		}
	}
	return named, nil
}

// resolve returns the copy that has an alias. The aliases of rooms with very long names do not lead back to them.
func (k *Keeper) resolve(ctx context.Context, alias wire.RoomID) (e entry, found bool, err error) {
	if !snapshot.IsOriginal(alias) {
		return e, false, nil
	}
	room, err := wire.ParseRoom(string(roomOfAlias(alias)))
	if err != nil { // an archive of a room that is called ~original
		return e, false, nil
	}
	named, err := k.aliases(ctx, room)
	e, found = named[alias]
	return e, found, err
}

func roomOfAlias(alias wire.RoomID) wire.RoomID {
	return alias[:strings.LastIndex(string(alias), "~original~")]
}

// Original returns the copy that has the alias KIND/NAME~original~aside-N. It finds none for any other name, or if the
// store has an original of that name.
func (k *Keeper) Original(ctx context.Context, alias wire.RoomID) (c Copy, found bool, err error) {
	e, found, err := k.resolve(ctx, alias)
	if found {
		c, err = k.load(ctx, e)
	}
	return c, found, err
}

// DeleteOriginal deletes the copy that Original would return.
func (k *Keeper) DeleteOriginal(ctx context.Context, alias wire.RoomID) (found bool, err error) {
	e, found, err := k.resolve(ctx, alias)
	if found {
		err = k.cfg.Store.PutCopies(ctx, []snapshot.Copy{e.inStore(nil)})
	}
	return found, err
}

// LoadNamed loads a stored room, an archive, or the copy that has an alias. It needs only Config.Store, and not Run.
func (k *Keeper) LoadNamed(ctx context.Context, name wire.RoomID) (snapshot.LoadResult, error) {
	if c, found, err := k.Original(ctx, name); found || err != nil {
		return c.Loaded(), err
	}
	all, err := k.cfg.Store.Load(ctx, []wire.RoomID{name})
	if err != nil {
		return snapshot.LoadResult{}, err
	}
	return all[0], nil
}

// recentEntries returns the copies of the listed rooms that a change may have touched.
func (k *Keeper) recentEntries(ctx context.Context, listed []snapshot.Entry) ([][]entry, error) {
	since := k.now().Add(-KeptFor)
	return k.entriesOf(ctx, namesOf(slices.DeleteFunc(slices.Clone(listed), func(e snapshot.Entry) bool { return !claimedSince(e, since) })))
}

// CountLossy counts the copies that the listed rooms have because a build has lost their data, by kind.
func (k *Keeper) CountLossy(ctx context.Context, listed []snapshot.Entry) (map[string]int64, error) {
	all, err := k.recentEntries(ctx, slices.DeleteFunc(slices.Clone(listed), func(e snapshot.Entry) bool { return e.Closed }))
	counts := map[string]int64{}
	for _, e := range slices.Concat(all...) {
		if e.Cause == api.CauseLoss {
			counts[e.room.Kind()]++
		}
	}
	return counts, err
}

// Archives returns up to most archived rooms and aliases of copies, sorted by name. It scans the whole store.
func (k *Keeper) Archives(ctx context.Context, most int) ([]snapshot.Kept, error) {
	found, err := snapshot.ListAside(ctx, k.cfg.Store, most)
	for cursor, more := "", true; err == nil && more && len(found) < most; more = cursor != "" {
		var listed []snapshot.Entry
		if listed, cursor, err = k.cfg.Store.List(ctx, cursor, findListed); err == nil {
			found, err = k.appendAliases(ctx, found, listed, most)
		}
	}
	slices.SortFunc(found, func(a, b snapshot.Kept) int { return strings.Compare(string(a.As), string(b.As)) })
	return slices.CompactFunc(found, func(a, b snapshot.Kept) bool { return a.As == b.As }), err
}

func (k *Keeper) appendAliases(ctx context.Context, found []snapshot.Kept, listed []snapshot.Entry, most int) ([]snapshot.Kept, error) {
	all, err := k.recentEntries(ctx, listed)
	if err != nil {
		return nil, err
	}
	for _, have := range all {
		_, edited := latestEdit(have)
		if wanted := edited || slices.ContainsFunc(have, entry.hasLostData); !wanted || len(found) >= most {
			continue
		}
		named, err := k.aliases(ctx, have[0].room)
		if err != nil {
			return nil, err
		}
		for alias, e := range named {
			if roomOfAlias(alias) != e.room {
				continue
			}
			c, err := k.load(ctx, e)
			if err != nil {
				c.Claim.Room, c.Time, c.Why = e.room, e.Time, "unreadable: "+err.Error()
			}
			found = append(found, snapshot.Kept{As: alias, Bytes: int64(len(c.Data)), Origin: c.origin()})
		}
	}
	return found[:min(len(found), most)], nil
}

// badDeploy returns the deploy that api.FromKept stands for: the one that has just been replaced, if it was rolled back
// or has lost data. Deploys are never guessed further back, where they would take good play with them.
func badDeploy(kind string, all []api.Change) (api.Change, bool) {
	deploys := deploysOf(kind, all)
	if len(deploys) < 2 {
		return api.Change{}, false
	}
	previous, current := deploys[len(deploys)-2], deploys[len(deploys)-1]
	lossy := previous.Action == api.ActionDeploy && len(previous.Lost[kind]) > 0
	return previous, lossy || current.Action == api.ActionRollback
}

// KeyOf returns the key of the copy that api.FromKept or api.FromImport stands for, or snapshot.ErrNoCopy.
func (k *Keeper) KeyOf(ctx context.Context, room wire.RoomID, from string) (string, error) {
	have, _, err := k.withOriginals(ctx, room)
	if err != nil {
		return "", err
	}
	if from == api.FromImport {
		if e, found := latestEdit(have); found {
			return e.Key, nil
		}
		return "", snapshot.ErrNoCopy
	}
	all, err := k.changes.read(ctx)
	if err != nil {
		return "", err
	}
	if bad, found := badDeploy(room.Kind(), all); found {
		if i := slices.IndexFunc(have, func(e entry) bool { return e.Change == bad.ID }); i >= 0 {
			return have[i].Key, nil
		}
		return "", snapshot.ErrNoCopy
	}
	deploys := deploysOf(room.Kind(), all)
	if e, found := lossOfPrevious(have, deploys); found {
		return e.Key, nil
	}
	return onlyLoss(have, deploys)
}

// lossOfPrevious returns the copy from before the previous deploy first lost the room's data. A rollback loses what a
// newer build has added. That does not make it a bad deploy, so only the rooms that have lost data return.
func lossOfPrevious(have []entry, deploys []api.Change) (entry, bool) {
	if len(deploys) < 2 {
		return entry{}, false
	}
	for _, e := range have {
		if e.Cause == api.CauseLoss && e.Change == deploys[len(deploys)-2].ID {
			return e, true
		}
	}
	return entry{}, false
}

// onlyLoss returns the key of the room's one copy with lost data, among its originals and the copies of the latest deploy.
func onlyLoss(have []entry, deploys []api.Change) (string, error) {
	have = slices.DeleteFunc(have, func(e entry) bool {
		ofLatest := len(deploys) > 0 && e.Change == deploys[len(deploys)-1].ID
		return !e.hasLostData() || (e.Change != "" && !ofLatest)
	})
	switch len(have) {
	case 0:
		return "", snapshot.ErrNoCopy
	case 1:
		return have[0].Key, nil
	}
	return "", wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("%d copies are kept: name a change with --before, or one of limpet set-aside with --from", len(have)))
}
