package remote

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"
	"unique"

	"github.com/limpet-games/limpet/internal/ops/backup/bucket"
)

const (
	day = 24 * time.Hour
	// backupsPerPeriod makes a period an hour, at one backup per minute.
	backupsPerPeriod = 60
)

// retention decides which backups stay.
type retention struct {
	every, keep time.Duration
	keepsOldest bool // while the store is damaged, they may be the last good ones
}

// period is the time that a summary covers.
func (r retention) period() time.Duration {
	return max(r.every, min(backupsPerPeriod*r.every, r.keep/4))
}

func samePeriod(a, b time.Time, period time.Duration) bool {
	return a.Truncate(period).Equal(b.Truncate(period))
}

// split divides backups, oldest first. It keeps all of the last 24 periods, then the first of each hour for a week, and then
// the first of each day. One beyond r.keep stays, so that there is a state to restore for all of that time.
//
// Ages count from the newest backup, and a gap counts for at most a day. So backups do not all expire because later ones
// fail, the server was down or the clock has jumped.
func (r retention) split(all []ID) (kept, expired []ID) {
	var age time.Duration
	covered := false
	for i, id := range slices.Backward(all) {
		endsGeneration := true // the way back from a restore
		if i+1 < len(all) {
			age += min(all[i+1].Time.Sub(id.Time).Abs(), day)
			endsGeneration = all[i+1].Generation != id.Generation
		}
		spacing := time.Hour
		if age > 7*day {
			spacing = day
		}
		isFirst := i == 0 || !samePeriod(all[i-1].Time, id.Time, spacing)
		wanted := age <= 24*r.period() || isFirst || endsGeneration
		if wanted && !covered {
			kept, covered = append(kept, id), age >= r.keep && !r.keepsOldest
		} else {
			expired = append(expired, id)
		}
	}
	return kept, expired
}

// pruner deletes expired backups, and the blobs that no backup needs.
type pruner struct {
	Repository
	retention
	exclusive bool                           // see Config
	limit     int64                          // bytes
	needs     map[ID][]unique.Handle[string] // the blobs of the kept backups, so that each manifest is read once
}

// prune works on a listing whose head is this server's. inUse are the blobs that its next backup may need. It reports whether
// the limit has shortened the history.
func (p *pruner) prune(ctx context.Context, objects map[string]int64, inUse []blob, generation int) (thinned bool, err error) {
	kept, expired := p.split(backupsIn(objects))
	if _, _, err := p.mark(ctx, kept); err != nil {
		return false, err
	}
	kept, excess, thinned := p.thin(kept, objects)
	needed, unknownUpTo, err := p.mark(ctx, kept)
	if err != nil {
		return thinned, err
	}
	for _, b := range inUse {
		needed[b.ID] = true
	}
	for _, id := range append(expired, excess...) {
		if err := p.Bucket.Delete(ctx, id.manifestName()); err != nil {
			return thinned, err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(objects)) {
		id, ok := idOf(name)
		if !ok || name == id.manifestName() || needed[id.String()] {
			continue
		}
		if p.mayBePending(id, generation) || id.position() <= unknownUpTo {
			continue
		}
		if err := p.Bucket.Delete(ctx, name); err != nil {
			return thinned, err
		}
	}
	return thinned, nil
}

// mayBePending reports whether a manifest with a blob may still be on its way, from this server or from one that is taking over.
func (p *pruner) mayBePending(blob ID, generation int) bool {
	if p.exclusive {
		return false
	}
	return time.Since(blob.Time).Abs() < p.period() || (blob.Generation > generation && time.Since(blob.Time) < day)
}

// thin divides marked backups, newest first, so that the kept ones fit the limit. First it reduces each hour to one backup, and
// then it shortens the history, which it reports. Both begin with the oldest. The newest always stays.
func (p *pruner) thin(all []ID, objects map[string]int64) (kept, excess []ID, shortened bool) {
	sizes := map[string]int64{} // of manifests and blobs, by ID
	for name, size := range objects {
		if id, ok := idOf(name); ok {
			sizes[id.String()] += size
		}
	}
	var total int64
	users := map[unique.Handle[string]]int{}
	count := func(id ID, change int) {
		total += int64(change) * sizes[id.String()]
		for _, b := range p.needs[id] {
			wasUsed := users[b] > 0
			if users[b] += change; wasUsed != (users[b] > 0) {
				total += int64(change) * sizes[b.Value()]
			}
		}
	}
	for _, id := range all {
		count(id, +1)
	}
	kept = slices.Clone(all)
	remove := func(i int) {
		count(kept[i], -1)
		excess = append(excess, kept[i])
		kept = slices.Delete(kept, i, i+1)
	}
	for i := len(kept) - 2; i > 0 && total > p.limit; i-- {
		if samePeriod(kept[i].Time, kept[i+1].Time, time.Hour) {
			remove(i)
		}
	}
	for len(kept) > 1 && total > p.limit {
		remove(len(kept) - 1)
		shortened = true
	}
	return kept, excess, shortened
}

// mark returns the blobs that backups need. If manifests are unreadable, it also returns the position of the last of those,
// which may need any blob up to there.
func (p *pruner) mark(ctx context.Context, kept []ID) (needed map[string]bool, unknownUpTo string, err error) {
	needed = map[string]bool{}
	needs := map[ID][]unique.Handle[string]{}
	for _, id := range kept {
		blobs, ok := p.needs[id]
		if !ok {
			m, err := p.Manifest(ctx, id)
			if isDamage(err) {
				unknownUpTo = max(unknownUpTo, id.position())
				continue
			}
			if err != nil {
				return nil, "", err
			}
			for _, b := range m.blobs() {
				blobs = append(blobs, unique.Make(b.ID))
			}
		}
		needs[id] = blobs
		for _, b := range blobs {
			needed[b.Value()] = true
		}
	}
	p.needs = needs
	return needed, unknownUpTo, nil
}

// RemoveIfBefore removes all backups of a bucket that is no longer used, once the newest was made before a time.
func RemoveIfBefore(ctx context.Context, b bucket.Bucket, t time.Time) error {
	all, err := List(ctx, b)
	if err != nil || slices.ContainsFunc(all, func(id ID) bool { return !id.Time.Before(t) }) {
		return err
	}
	for _, folder := range []string{manifestFolder, blobFolder} {
		objects, err := b.List(ctx, folder, "")
		for name := range objects {
			err = errors.Join(err, b.Delete(ctx, name))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
