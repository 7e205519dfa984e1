package remote

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/limpet-games/limpet/snapshot/handover"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

// runWithStore adds a layer to the store's chain, and commits the backup.
func (a *attempt) runWithStore(ctx context.Context) error {
	// Opening replaces a damaged log, which fails the hosts' writes. That must not wait for a bucket that is gone.
	log, err := sqlitestore.OpenChangeLog(ctx, a.cfg.Store)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }() // its writes are committed
	a.isNewStore = log.Note() == nil
	if err := a.readBucket(ctx); err != nil {
		return err
	}
	if err := a.recallChain(ctx, log); err != nil {
		return err
	}
	a.startPruning()
	usesBase, err := a.renewBase(ctx, log)
	if err != nil {
		return err
	}
	if err := a.addChanges(ctx, log); err != nil {
		return err
	}
	if err := a.commit(ctx, a.lastingFiles(ctx)...); err != nil {
		return err
	}
	note, err := json.Marshal(a.chain)
	if err != nil {
		return err
	}
	if err := log.Confirm(ctx, note, a.chain.SettledRound); err != nil {
		return err
	}
	if usesBase {
		a.base = nil
	}
	return nil
}

// recallChain reads the chain from the change log, and cuts it back to what the bucket has.
func (a *attempt) recallChain(ctx context.Context, log *sqlitestore.ChangeLog) error {
	if json.Unmarshal(log.Note(), &a.chain) != nil { // a new log has no note
		a.chain = chain{}
	}
	mayLackDeletions := a.chain.isEmpty() || a.beginsGeneration() // the head is of another store
	mayHaveGoneBack := a.cfg.Redis != nil && !a.recalled          // while no uploader was running
	if mayLackDeletions || mayHaveGoneBack {
		if err := a.recallDeletions(ctx); err != nil {
			return err
		}
	}
	if a.objects != nil && !wholeIn(a.objects, a.chain.Layers...) {
		a.cfg.Log.Warn().Msg("objects of the last backup are missing or truncated: uploading their data again")
		a.chain = a.chain.partIn(a.objects)
	}
	return nil
}

// addChanges adds a layer with the changes since the last backup or, at the start of a period, a summary.
func (a *attempt) addChanges(ctx context.Context, log *sqlitestore.ChangeLog) error {
	round, err := log.EndRound(ctx)
	if err != nil {
		return err
	}
	// After a summary the log forgets changes, which a pending base still needs.
	summary := !samePeriod(a.chain.SettledAt, time.Now(), a.retention.period()) && a.base == nil
	below := a.chain
	if summary || a.recentLayersAreLarge() {
		below = a.chain.settledPart()
	}
	var damaged []string
	layer, err := a.uploadStaged(ctx, func(w io.Writer) (err error) {
		a.cutAt, damaged, err = log.WriteSince(ctx, below.Round, w)
		return err
	})
	if err != nil {
		return err
	}
	if a.chain.addDamaged(damaged) {
		a.cfg.Log.Error().Strs("damaged", a.chain.Damaged).Msg("backups keep the last readable state of damaged data")
	}
	if len(damaged) > 0 { // keep the layers that have that state
		below = a.chain
	}
	a.chain = below.with(layer, round)
	if summary {
		a.chain = a.chain.settled(a.cutAt)
	}
	a.uploaded += layer.Size
	return nil
}

// recentLayersAreLarge reports whether the layers since the last summary take so much of the limit that one should replace them.
// Otherwise the newest backup alone could outgrow the limit, by having an hour's states of each busy room.
func (a *attempt) recentLayersAreLarge() bool {
	return sizeOf(a.chain.Layers[a.chain.Settled:]) > a.limit/4
}

// uploadStaged is like upload, but goes through a file, so that fill never waits for the bucket. While it holds a
// transaction open, the store's write-ahead log grows.
func (a *attempt) uploadStaged(ctx context.Context, fill func(io.Writer) error) (blob, error) {
	if err := os.MkdirAll(a.cfg.Dir, 0o700); err != nil {
		return blob{}, err
	}
	file, err := os.Create(filepath.Join(a.cfg.Dir, stagingFile))
	if err != nil {
		return blob{}, err
	}
	defer func() { _, _ = file.Close(), os.Remove(file.Name()) }() // or the next call truncates it
	size, limit := int64(0), handover.Free(a.cfg.Dir)/2
	err = a.seal(ctx, writerFunc(func(p []byte) (int, error) {
		size += int64(len(p))
		if size > limit {
			return 0, fmt.Errorf("the changes would take more than half of the free space in %s", a.cfg.Dir)
		}
		return file.Write(p)
	}), fill)
	if err != nil {
		return blob{}, err
	}
	return putBlob(ctx, a.cfg.Bucket, a.next.at(time.Now()), func(w io.Writer) error {
		_, err := io.Copy(w, io.NewSectionReader(file, 0, size))
		return err
	})
}

// base is a chain of one layer, which has all rows of a store. It is read bit by bit while the store changes, and is
// consistent only together with the changes since it began.
type base struct {
	chain        // without a layer if the store is damaged, and the old chain is better
	log   string // the ID of the change log
}

// renewBase starts a new base if one is due, and switches to one that has arrived. Meanwhile backups continue the old chain,
// or wait if there is none.
func (a *attempt) renewBase(ctx context.Context, log *sqlitestore.ChangeLog) (switched bool, err error) {
	if a.base == nil && (a.chain.isEmpty() || a.chain.wantsBase(time.Now(), a.retention)) {
		u, position, old := a.Uploader, a.next, a.chain
		a.base = startJob(func(ctx context.Context) (base, error) { return u.uploadBase(ctx, position, old) })
	}
	if a.chain.isEmpty() {
		select {
		case <-a.base.done:
		case <-ctx.Done():
			return false, ctx.Err()
		}
	}
	if a.base == nil || a.base.isRunning() {
		return false, nil
	}
	b, err := a.base.result, a.base.err
	if err == nil {
		err = a.checkBase(ctx, b, log.ID())
	}
	a.update(func() { a.baseErr = err })
	if err == nil {
		a.chain = b.chain
		return true, nil
	}
	a.base = nil
	if a.chain.isEmpty() {
		return false, err
	}
	a.cfg.Log.Error().Err(err).Msg("backups go on without a new full copy")
	a.chain.addDamaged(b.Damaged)
	a.chain.BaseAt, a.chain.BaseFailed = time.Now(), true
	return false, nil
}

// checkBase returns an error unless a base may replace the chain.
func (a *attempt) checkBase(ctx context.Context, b base, log string) error {
	if b.isEmpty() {
		return errors.New("the store is damaged, so the bucket keeps its last full copy")
	}
	if b.log != log {
		return errors.New("the store was replaced or upgraded during a full copy")
	}
	if err := a.survey(ctx); err != nil {
		return err
	}
	if !wholeIn(a.objects, b.Layers...) {
		return fmt.Errorf("%s has lost a part of a full copy", a.cfg.Bucket)
	}
	return nil
}

// uploadBase runs beside the backups. Of a damaged store it makes a base only if there is no old chain.
func (u *Uploader) uploadBase(ctx context.Context, position ID, old chain) (b base, err error) {
	log, err := sqlitestore.OpenChangeLog(ctx, u.cfg.Store)
	if err != nil {
		return b, err
	}
	defer func() { _ = log.Close() }() // its writes are committed
	writeAll := func(w io.Writer) error {
		damaged, err := log.WriteAll(ctx, w)
		b.addDamaged(damaged)
		return err
	}
	if len(old.Damaged) > 0 { // it is likely to be so still, and reading costs less than uploading
		if err := u.seal(ctx, io.Discard, writeAll); err != nil || len(b.Damaged) > 0 {
			return b, err
		}
	}
	round, err := log.EndRound(ctx)
	if err != nil {
		return b, err
	}
	layer, err := u.upload(ctx, position, writeAll)
	if err == nil && len(b.Damaged) > 0 {
		if !old.isEmpty() {
			return b, nil
		}
		layer, err = u.upload(ctx, position, func(w io.Writer) error { return u.writeSalvaged(ctx, w, &b.chain) })
	}
	if err != nil {
		return b, fmt.Errorf("make a full copy: %w", err)
	}
	b.log, b.BaseAt = log.ID(), time.Now()
	b.chain = b.with(layer, round).settled(b.BaseAt)
	return b, nil
}

// writeSalvaged writes a base with all that is readable of a damaged store, and names the rest in c.
func (u *Uploader) writeSalvaged(ctx context.Context, w io.Writer, c *chain) error {
	dir := filepath.Join(u.cfg.Dir, salvageDir)
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o700)); err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }() // or the next call does
	if info, err := os.Stat(filepath.Join(u.cfg.Store, sqlitestore.FileName)); err == nil && info.Size() > handover.Free(dir)/2 {
		return fmt.Errorf("the store is damaged, and a copy would take more than half of the free space in %s", u.cfg.Dir)
	}
	err := sqlitestore.Backup(ctx, u.cfg.Store, filepath.Join(dir, sqlitestore.FileName))
	if damage, ok := errors.AsType[*sqlitestore.DamageError](err); ok {
		for _, room := range append(damage.Lost, damage.Rewound...) {
			c.addDamaged([]string{string(room)})
		}
	} else if err != nil {
		return err
	}
	log, err := sqlitestore.OpenChangeLog(ctx, dir)
	if err != nil {
		return err
	}
	damaged, err := log.WriteAll(ctx, w)
	c.addDamaged(damaged)
	return errors.Join(err, log.Close())
}
