package sim

import (
	"context"
	"errors"
	"os"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/test/support/membucket"
	"github.com/limpet-games/limpet/test/support/simdisk"
)

// remoteBackups backs the SQLite store up as serve does, to a bucket that is slow and fails, while the other workloads
// write. Each backup that it restores must have the writes of one moment, which is not before the backup began. A server
// that is restored beside it must leave the bucket alone.
type remoteBackups struct {
	s        *simulation
	bucket   membucket.Bucket
	cfg      remote.Config
	uploader *remote.Uploader
	trial    *remote.Uploader // of the last server that was restored beside it
	made     map[remote.ID]madeBackup

	mu     sync.Mutex
	random random // of the bucket and the pauses; guarded by mu
}

type madeBackup struct {
	boot  *boot
	began simdisk.Position
}

const remoteBackupsName = "remote-backups"

var errBucket = errors.New("the bucket fails")

func (*remoteBackups) kinds(*process) []rooms.Kind { return nil }

func (w *remoteBackups) run(ctx context.Context, r random) {
	key, err := remote.NewKey()
	mustWork(err)
	w.made, w.random = map[remote.ID]madeBackup{}, r.fork()
	w.cfg = remote.Config{
		Repository: remote.Repository{Bucket: &w.bucket, Key: key}, Dir: w.s.sqlite.newDir(), Log: zerolog.Nop(),
		Every: 5 * time.Second, Keep: time.Minute, // so that a run has summaries, new bases and expired backups
		Files: func(context.Context) ([]remote.File, error) { return nil, nil },
		Pause: func() { time.Sleep(time.Duration(w.draw(4)) * time.Millisecond) },
	}
	w.uploader = remote.NewUploader(w.cfg)
	defer func() { w.uploader.Close() }()
	for r.pause(ctx, time.Second, 2*w.cfg.Every) {
		w.bucket.SetFault(w.disturb)
		id, err := w.backUp(r.oneIn(8))
		w.bucket.SetFault(nil)
		if err == nil && r.oneIn(3) {
			w.verify(id)
			w.tryCopy(id)
		}
	}
	last, err := w.backUp(true)
	if err != nil {
		w.s.failf(remoteBackupsName, "after the last fault: %v", err)
		return
	}
	w.uploader.Close()
	kept, err := remote.List(context.Background(), &w.bucket)
	mustWork(err)
	w.verify(last)
	w.verify(kept[0])
}

func (w *remoteBackups) draw(n int) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.random.IntN(n)
}

// disturb delays a call of the bucket, and may lose it or its response.
func (w *remoteBackups) disturb(ctx context.Context, _, _ string, call func() error) error {
	retry.Sleep(ctx, time.Duration(w.draw(300))*time.Millisecond)
	switch w.draw(60) {
	case 0:
		return errBucket
	case 1:
		return errors.Join(call(), errBucket)
	}
	return call()
}

func (w *remoteBackups) backUp(restart bool) (remote.ID, error) {
	b := w.s.sqlite.current()
	if restart || w.cfg.Store != b.disk.Dir() {
		w.uploader.Close()
		w.cfg.Store = b.disk.Dir()
		w.uploader = remote.NewUploader(w.cfg)
	}
	began := b.lastAnswered()
	id, err := w.uploader.BackUp(context.Background())
	w.s.notef("remote backup %s: %v", id, err)
	if errors.Is(err, remote.ErrOtherServer) {
		w.s.failf(remoteBackupsName, "the only server is refused: %v", err)
	}
	if err == nil && !b.disk.IsOff() { // a real uploader ends with the power
		w.made[id] = madeBackup{b, began}
	}
	return id, err
}

func (w *remoteBackups) verify(id remote.ID) {
	made, ok := w.made[id]
	if !ok {
		return
	}
	ctx, dir := context.Background(), w.s.sqlite.newDir()
	m, err := w.cfg.Manifest(ctx, id)
	if err == nil {
		err = w.cfg.RestoreStore(ctx, m, dir)
	}
	if err != nil || len(m.Damaged) > 0 {
		w.s.failf(remoteBackupsName, "restore %s: %v; damaged: %v", id, err, m.Damaged)
		return
	}
	w.s.verifyFiles("in a remote backup", dir, made.boot.writes, made.began)
	w.s.count("remote backups", 1)
	mustWork(os.RemoveAll(dir))
}

// tryCopy starts a restored server right after the original's backup, and lets the previous one try again.
func (w *remoteBackups) tryCopy(head remote.ID) {
	expect := func(want error) {
		_, err := w.trial.BackUp(context.Background())
		w.trial.Close()
		if status := w.trial.Status(); !errors.Is(err, want) || !status.NoAlerts || !status.NoHeartbeat {
			w.s.failf(remoteBackupsName, "a copy speaks beside its original: %v, %+v", err, status)
		}
	}
	if w.trial != nil {
		expect(remote.ErrOtherServer)
	}
	cfg := w.cfg
	cfg.Dir, cfg.Store = w.s.sqlite.newDir(), w.s.sqlite.newDir()
	empty, err := sqlitestore.OpenMirror(context.Background(), cfg.Store)
	mustWork(err)
	mustWork(empty.Close())
	mustWork(remote.Standing{}.Inherit(cfg.Dir, head, ""))
	w.trial = remote.NewUploader(cfg)
	expect(remote.ErrWaiting)
}
