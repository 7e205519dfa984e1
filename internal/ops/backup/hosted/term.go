package hosted

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/supervisor"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/backup/check"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/snapshot/storeloss"
)

// checkDir is where a check restores the backup.
const checkDir = "check"

// term is a host's time as the leader.
type term struct {
	*Agent
	elected state
	end     context.CancelCauseFunc

	failure atomic.Pointer[error]   // why the backups have not begun
	running atomic.Pointer[service] // nil until they have
}

// service is the backups and their checks, as serve runs them.
type service struct {
	backups *offsite.Service
	checks  *check.Scheduler
}

// lead makes the backups until ctx is done or another host has become the leader.
func (a *Agent) lead(ctx context.Context, elected state) {
	t := &term{Agent: a, elected: elected}
	ctx, t.end = context.WithCancelCause(ctx)
	defer t.end(nil)
	var work sync.WaitGroup
	work.Go(func() { t.work(ctx) })
	for retry.Sleep(ctx, poll) {
		if t.running.Load() != nil && !t.hasDir() {
			t.end(errDirEmptied)
			break
		}
		_ = t.report(ctx, a.cfg.Node) // the host reports an outage of the store, and the next report repeats this one
	}
	work.Wait()
	if errors.Is(context.Cause(ctx), errDirEmptied) {
		a.cfg.Log.Warn().Str("dir", string(a.cfg.Dir)).Msg("somebody has removed files of the backups: beginning again")
		a.removeCopy()
		return
	}
	if errors.Is(context.Cause(ctx), remote.ErrSuperseded) {
		a.cfg.Log.Warn().Msg("this host no longer makes the remote backups: the store names another, or has lost data")
		return
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), poll)
	defer cancel()
	if err := t.report(last, ""); err != nil {
		a.cfg.Log.Warn().Err(err).Stringer("after", Patience).Msg("cannot hand the remote backups on: another host will take them")
	}
}

// errDirEmptied ends a term without a last backup. The table still names this host, so its next term follows at once.
var errDirEmptied = fmt.Errorf("its files are gone: %w", remote.ErrSuperseded)

// hasDir reports whether the files that begin has written are still there. They may be in the temporary directory.
func (t *term) hasDir() bool {
	needed := []string{datadir.BackupKey, datadir.BackupURL, datadir.ServerID, path.Join(datadir.Remote, remote.ClaimFile)}
	return !slices.ContainsFunc(needed, func(name string) bool { return !t.cfg.Dir.Has(name) })
}

// write is [writeAsLeader], and ends the term if that is over.
func (t *term) write(ctx context.Context, change func(state) (map[string][]byte, error)) error {
	err := writeAsLeader(ctx, t.cfg.Store, t.cfg.Node, change)
	if errors.Is(err, remote.ErrSuperseded) {
		t.end(err)
	}
	return err
}

// work begins the backups, and runs them until ctx is done.
func (t *term) work(ctx context.Context) {
	backoff := retry.Backoff{Initial: poll, Max: offsite.Interval(t.cfg.Every)}
	for range backoff.Attempts(ctx) {
		s, err := t.begin(ctx)
		if err == nil {
			t.running.Store(s)
			var checks sync.WaitGroup
			checks.Go(func() { s.checks.Run(ctx) })
			s.backups.Run(ctx)
			checks.Wait()
			return
		}
		if ctx.Err() == nil {
			t.cfg.Log.Error().Err(err).Msg("backup failed")
			t.failure.Store(&err)
		}
	}
}

// begin makes a data directory like that of serve from the flags and the table, and returns its backups.
func (t *term) begin(ctx context.Context) (*service, error) {
	cfg := &t.cfg
	if err := t.writeDir(); err != nil {
		return nil, fmt.Errorf("--backup-dir: %w", err)
	}
	if err := t.resumeStanding(ctx); err != nil {
		return nil, err
	}
	backups, err := offsite.New(offsite.Config{
		Dir: cfg.Dir, To: cfg.To, Bucket: cfg.Bucket, Schedule: offsite.Schedule{Every: cfg.Every, Keep: cfg.Keep}, Log: cfg.Log,
		Settings: cfg.Settings, Build: cfg.Build, Redis: cfg.Store, Server: "the host " + cfg.Node.Name(), Announce: t.announce,
	})
	if err != nil {
		return nil, err
	}
	return &service{backups, check.NewScheduler(check.Config{
		Dir: cfg.Dir, Key: cfg.Key, Log: cfg.Log, Backups: backups.Status,
		Restore: func(ctx context.Context) check.Result {
			result := t.check(ctx)
			if result.DamagedObject != "" {
				backups.Replace(result.DamagedObject)
			}
			return result
		},
	})}, nil
}

func (t *term) check(ctx context.Context) check.Result {
	scratch := t.cfg.Dir.Path(checkDir)
	if err := errors.Join(os.RemoveAll(scratch), os.Mkdir(scratch, 0o700)); err != nil {
		return check.Failure(fmt.Errorf("the check could not run: %w", err))
	}
	defer func() { _ = os.RemoveAll(scratch) }() // or the next check does
	return t.cfg.Check(ctx, scratch)
}

func (t *term) writeDir() error {
	dir := t.cfg.Dir
	if err := makePrivateDir(string(dir)); err != nil {
		return err
	}
	for _, name := range []string{datadir.Secrets, datadir.Remote} {
		if err := os.MkdirAll(dir.Path(name), 0o700); err != nil {
			return err
		}
	}
	files := map[string][]byte{datadir.BackupKey: []byte(t.cfg.Key.Text() + "\n")}
	if t.hasBackedUp() { // so that a directory for the backups is not created again, where a disk may be missing
		files[datadir.BackupURL] = []byte(t.cfg.To + "\n")
	}
	if identity := t.elected.Rows[offsite.IdentityRow]; identity != nil {
		files[datadir.ServerID] = identity
	} else if err := backup.RenewIdentity(dir); err != nil {
		return err
	}
	for name, data := range files {
		if err := supervisor.WriteFile(dir.Path(name), data); err != nil {
			return err
		}
	}
	return t.cfg.To.Prepare(dir)
}

// hasBackedUp reports whether an earlier leader has used this host's destination.
func (t *term) hasBackedUp() bool {
	last := t.elected.report.Status
	return last.To == t.cfg.Bucket.String() && !last.Last.IsZero()
}

// resumeStanding decides whether the cluster may continue the backups in the bucket.
func (t *term) resumeStanding(ctx context.Context) error {
	dir := t.cfg.Dir.Path(datadir.Remote)
	var standing remote.Standing
	isNew := json.Unmarshal(t.elected.Rows[standingRow], &standing) != nil
	if err := standing.Resume(dir); err != nil {
		return err
	}
	all, err := remote.List(ctx, t.cfg.Bucket)
	if err != nil || len(all) == 0 || standing.Holds(all[len(all)-1]) {
		return err
	}
	head := all[len(all)-1]
	m, err := remote.Repository{Bucket: t.cfg.Bucket, Key: t.cfg.Key}.Manifest(ctx, head)
	if errors.Is(err, remote.ErrOtherKey) {
		return fmt.Errorf("--backup-key does not open the backups in %s: use their key, or another path in --backup-to", t.cfg.Bucket)
	}
	if _, isDamaged := errors.AsType[*remote.DamageError](err); err != nil && !isDamaged {
		return err
	}
	// In these cases the maker of the head may still run, so the cluster first watches the bucket, like a restored server.
	if identity := remote.IdentityOf(t.cfg.Dir); m.Identity() == identity { // serve has backed this Redis up, or Redis has lost the claim
		return standing.Inherit(dir, head, identity)
	}
	if !isNew {
		return nil
	}
	switch mayContinue, err := t.mayContinueOthers(ctx); {
	case err != nil:
		return err
	case mayContinue:
		return standing.Inherit(dir, head, "")
	}
	return nil
}

// mayContinueOthers reports whether an operator has decided that the store takes the place of the one in the bucket. While that is
// open it fails, so that the attempt after accept-loss goes on.
func (t *term) mayContinueOthers(ctx context.Context) (bool, error) {
	store := t.cfg.Store
	if imported, err := store.Imported(ctx); imported || err != nil {
		return imported, err
	}
	newest, err := offsite.NewestOfCluster(ctx, remote.Repository{Bucket: t.cfg.Bucket, Key: t.cfg.Key}, store)
	if err == nil {
		_, err = storeloss.Check(ctx, store, newest)
	}
	if err != nil {
		return false, err
	}
	mark, _, err := store.Identify(ctx)
	if err != nil {
		return false, err
	}
	loss, err := storeloss.Read(ctx, store)
	return loss.IsAccepted(storeloss.ID(mark)), err
}

// announce adds a backup to the cluster's claim, before its manifest is written.
func (t *term) announce(ctx context.Context, standing remote.Standing) error {
	rows, err := rowWith(standingRow, standing)
	if err != nil {
		return err
	}
	if rows[offsite.IdentityRow], err = os.ReadFile(t.cfg.Dir.Path(datadir.ServerID)); err != nil {
		return err
	}
	if err := t.write(ctx, func(state) (map[string][]byte, error) { return rows, nil }); err != nil {
		return fmt.Errorf("record the backup in Redis: %w", err)
	}
	return nil
}
