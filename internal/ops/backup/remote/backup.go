package remote

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/snapshot/storeloss"
)

// objectsPerBackup is how many objects are listed for each backup, on average. Listings are billed.
const objectsPerBackup = 500

// attempt is the making of one backup.
type attempt struct {
	*Uploader
	began      time.Time
	claim      claim
	replaces   *string          // see Replace
	next       ID               // the backup's position
	objects    map[string]int64 // of the whole bucket; nil unless this attempt has surveyed it
	used       int64            // bytes, according to the last survey
	limit      int64            // see Config.Limit
	isNewStore bool             // no backup has been made of its change log
	chain      chain
	pending    map[string]string // see Manifest
	cutAt      time.Time         // the moment whose state the backup has
	ofRedis    *backup.Cut       // see Manifest
	stamp      storeloss.Stamp   // of the store
	uploaded   int64             // bytes, without a base
	surveyed   int64             // how many of those the last survey has counted
}

// BackUp makes one backup. If the bucket has no base of the store, it waits until it has uploaded one.
func (u *Uploader) BackUp(ctx context.Context) (ID, error) {
	a := &attempt{Uploader: u, began: time.Now(), limit: math.MaxInt64, replaces: u.damaged.Load()}
	if a.replaces != nil {
		u.untilSurvey = 0
	}
	err := a.run(ctx)
	u.update(func() { u.backupErr = err })
	if errors.Is(err, ErrWaiting) {
		u.update(func() { u.fresh = time.Now() })
	}
	if err != nil {
		u.untilSurvey = 0
		return ID{}, err
	}
	u.damaged.CompareAndSwap(a.replaces, nil)
	u.update(func() {
		s := &u.status
		u.fresh, s.Last, s.LastBytes, s.LastTookMS = a.cutAt, u.head.Time, a.uploaded, time.Since(a.began).Milliseconds()
		s.Count, s.Bytes, s.Damaged = s.Count+1, s.Bytes+a.uploaded-a.surveyed, a.damagedNames()
		s.Pending = slices.Sorted(maps.Keys(a.pending))
		if len(s.Pending) == 0 {
			u.sendErr = nil
		}
		if a.ofRedis != nil {
			s.RoomsCopied, s.NoInstant = s.Last, a.ofRedis.Why
		}
		if s.Oldest.IsZero() {
			s.Oldest = s.Last
		}
	})
	return u.head, nil
}

func (a *attempt) run(ctx context.Context) error {
	// This does not wait for the bucket, so that a server which is still watching that has its copy ready.
	if a.cfg.Redis != nil {
		cut, err := a.cfg.Refresh(ctx)
		if err != nil {
			return err
		}
		a.ofRedis = &cut
	}
	return a.runWithStore(ctx)
}

// damagedNames names what the backup lacks. A room that Redis has lost is no part of the chain, because no new base would help.
func (a *attempt) damagedNames() []string {
	if a.ofRedis == nil {
		return slices.Concat(a.cfg.Damaged, a.chain.Damaged)
	}
	return slices.Concat(a.chain.Damaged, a.ofRedis.Lost)
}

func (a *attempt) readBucket(ctx context.Context) error {
	if err := a.findPosition(ctx); err != nil {
		return err
	}
	if a.cfg.Limit != nil {
		a.limit = a.cfg.Limit(a.used)
		a.update(func() { a.status.LimitBytes = a.limit })
	}
	if err := a.recallFiles(ctx); err != nil {
		return err
	}
	a.collectSent()
	return a.checkStore(ctx)
}

// findHead lists the end of the bucket or, from time to time, all of it.
func (a *attempt) findHead(ctx context.Context) error {
	if a.untilSurvey > 0 {
		objects, err := a.cfg.Bucket.List(ctx, manifestFolder, manifestFolder+"/"+a.head.position())
		if err != nil {
			return err
		}
		if all := backupsIn(objects); len(all) > 0 {
			a.head = all[len(all)-1]
			return nil
		}
	}
	return a.survey(ctx)
}

// survey lists the whole bucket.
func (a *attempt) survey(ctx context.Context) error {
	objects, size := map[string]int64{}, int64(0)
	for _, folder := range []string{manifestFolder, blobFolder} {
		listed, err := a.cfg.Bucket.List(ctx, folder, "")
		if err != nil {
			return err
		}
		for name, n := range listed {
			objects[name], size = n, size+n
		}
	}
	all := backupsIn(objects)
	if a.replaces != nil && path.Dir(*a.replaces) == blobFolder {
		delete(objects, *a.replaces)
	}
	var oldest ID
	a.surveyed, a.used = a.uploaded, size
	a.objects, a.untilSurvey, a.head = objects, 1+len(objects)/objectsPerBackup, ID{}
	if len(all) > 0 {
		oldest, a.head = all[0], all[len(all)-1]
	}
	a.update(func() {
		a.status.Count, a.status.Bytes, a.status.Oldest, a.status.Unlisted = len(all), size, oldest.Time, false
	})
	return nil
}

// recallFiles finds out which files need no upload.
func (a *attempt) recallFiles(ctx context.Context) error {
	if a.files == nil {
		a.update(func() { a.status.Last = a.head.Time })
		all := backupsIn(a.objects)
		i, m, err := a.cfg.findManifest(ctx, all, func(Manifest) bool { return true })
		if err != nil {
			return err
		}
		if i < 0 && a.head != (ID{}) && !a.cfg.Exclusive { // the key was lost or replaced
			if _, err := a.cfg.Manifest(ctx, a.head); errors.Is(err, ErrOtherKey) {
				return err
			}
		}
		a.files, a.remembered = map[string]storedFile{}, m.Remembered
		if i >= 0 {
			a.newest = a.cfg.describe(all[i], m, a.cfg.Lineage)
		}
		if !a.beginsGeneration() { // the reason for the restore may be a damaged blob
			maps.Copy(a.files, m.Files)
			a.update(func() { a.status.Damaged = m.Damaged })
		}
	}
	if a.objects != nil {
		maps.DeleteFunc(a.files, func(_ string, f storedFile) bool { return !wholeIn(a.objects, f.blob) })
	}
	return nil
}

func (a *attempt) beginsGeneration() bool { return a.next.Generation != a.head.Generation }

// startPruning prunes once per period, and beyond the limit. It comes before the uploads, which fail while the bucket is full.
func (a *attempt) startPruning() {
	due := time.Since(a.prunedAt) >= a.retention.period() || a.used > a.limit
	safe := a.objects != nil && a.base == nil && a.sending == nil // no manifest lists their blobs yet
	if !due || !safe || a.pruning.isRunning() {
		return
	}
	u, objects, generation := a.Uploader, a.objects, a.next.Generation
	inUse := Manifest{Files: a.files, Layers: a.chain.Layers}.blobs()
	u.prunedAt, u.pruner.keepsOldest, u.pruner.limit = time.Now(), len(a.damagedNames()) > 0, a.limit
	u.pruning = startJob(func(ctx context.Context) (struct{}, error) {
		thinned, err := u.pruner.prune(ctx, objects, inUse, generation)
		if ctx.Err() != nil {
			return struct{}{}, ctx.Err()
		}
		if err != nil {
			err = fmt.Errorf("remove old backups: %w", err)
			u.cfg.Log.Error().Err(err).Msg("backups do not expire")
		}
		u.update(func() {
			if u.pruneErr = err; thinned {
				u.thinned = time.Now()
			}
		})
		return struct{}{}, err
	})
}

// uploadFiles uploads the files that have changed, and forgets those that are gone.
func (a *attempt) uploadFiles(ctx context.Context, files []File) error {
	current := map[string]storedFile{}
	a.pending = map[string]string{}
	for _, f := range files {
		if stored, ok := a.files[f.Name]; !ok || stored.Version != f.Version {
			if f.Background {
				a.pending[f.Name] = f.Version
				a.sendInBackground(f)
				continue
			}
			b, err := a.upload(ctx, a.next, f.Write)
			if err != nil {
				return fmt.Errorf("back up %s: %w", f.Name, err)
			}
			a.files[f.Name] = storedFile{b, f.Version}
			a.uploaded += b.Size
		}
		current[f.Name] = a.files[f.Name]
	}
	a.files = current
	return nil
}

// commit completes the backup with the server's files, some more, and the manifest.
func (a *attempt) commit(ctx context.Context, more ...File) error {
	files, err := a.cfg.Files(ctx)
	if err != nil {
		return err
	}
	if err := a.uploadFiles(ctx, append(more, files...)); err != nil {
		return err
	}
	if err := a.findPosition(ctx); err != nil { // the uploads may have taken long
		return err
	}
	if a.ofRedis != nil {
		a.cutAt = a.ofRedis.At
	}
	if err := a.stampStore(ctx); err != nil {
		return err
	}
	id := a.next.at(a.cutAt)
	if err := a.announce(ctx, id); err != nil {
		return err
	}
	m := Manifest{
		Files: a.files, Layers: a.chain.Layers, Damaged: a.damagedNames(), Server: a.cfg.Server, Pending: a.pending, Remembered: a.remembered,
		NextMS: a.nextWithin().Milliseconds(), OfRedis: a.ofRedis, Stamp: a.stamp,
	}
	if err := a.cfg.putManifest(ctx, id, m); err != nil {
		return err
	}
	tookOver := a.beginsGeneration()
	a.head, a.newest, a.untilSurvey = id, a.cfg.describe(id, m, a.cfg.Lineage), a.untilSurvey-1
	a.newest.Own = true
	if tookOver {
		if err := os.Remove(filepath.Join(a.cfg.Dir, takeOverFile)); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// announce adds a backup to the claim, before its manifest is written.
func (a *attempt) announce(ctx context.Context, id ID) error {
	if a.cfg.Exclusive {
		return nil
	}
	if a.claim.knows(a.head) { // so that failed attempts do not displace it
		a.claim.add(a.head)
	}
	a.claim.add(id)
	if err := a.claim.write(a.cfg.Dir); err != nil || a.cfg.Announce == nil {
		return err
	}
	return a.cfg.Announce(ctx, Standing{a.claim})
}
