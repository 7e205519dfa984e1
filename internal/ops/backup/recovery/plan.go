// Package recovery puts a backup into the store that a server uses, and gives a new machine the rest of the server's data.
//
//  1. Nothing changes until a whole backup has been unpacked and verified.
//  2. The backup is merged into the store, so that each room has the later of its two states. Only if the operator has named a
//     time does every room return to the backup. A store that has never been this game's is replaced too.
//  3. What a restore replaces on the disk is kept.
//  4. Deletions of users, bans and secrets do not go back in time. Another server's deletions apply only on request.
//  5. The restored server is a [remote.Copy], unless it replaces the data of the bucket's holder.
//  6. After a failure, [CheckFinished] keeps a server from starting without rooms, or with a part of the backup.
package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/backup/bucket"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/snapshot/storeloss"
)

// Request asks for a restore.
type Request struct {
	Dir      datadir.Dir // unless RoomsOnly is set, the caller holds its lock
	UID, GID int         // of the server's user

	// RoomsOnly leaves Dir as it is, apart from its store. The backup is then unpacked below Scratch, or in the temporary directory.
	RoomsOnly bool
	Scratch   string
	// Store is the directory of the embedded store. It defaults to that of Dir.
	Store string
	// FindRedis returns the server's Redis, if it has one. It gets the directories with the settings of the newest backup
	// and of the restored one. It may be nil.
	FindRedis func(backups ...datadir.Dir) (Redis, error)

	File func() (io.ReadCloser, error) // opens a backup file; nil for a remote backup
	From string                        // as given to --backup-to; "" for the server's own
	Key  string                        // the key, or a file with it; "" for the server's own
	At   time.Time                     // zero to merge the latest backup

	TestCopy     bool // the restored server never speaks for the game
	AllDeletions bool // delete the users whom other servers have deleted, too

	// The executable that restores: its game, its name in advice, and the ID of its build.
	Game, Command, Build string
	// Progress is called with the number of rooms that have been written. It may be nil.
	Progress func(rooms int)
}

func (r Request) progress(rooms int) {
	if r.Progress != nil {
		r.Progress(rooms)
	}
}

// Plan is a restore whose backup has been chosen.
type Plan struct {
	// The remote backup, and its bucket. They are zero for a file.
	Backup remote.ID
	Bucket bucket.Bucket

	req     Request
	source  source // the server's bucket, once the backup is unpacked
	named   source // where the backup is from
	staging datadir.Dir
	notes   backup.Notes
	onServe backup.Notes    // notes that apply only if the whole directory is restored
	made    origin          // known once the backup is unpacked
	before  remote.Standing // of the server whose data is replaced
	redis   Redis
	// isCarried is set for a file, and for a directory with its own key. The restored server does not back up to those.
	isCarried bool
	// noBackups is set if there are none, in which case the embedded store can still be repaired.
	noBackups error
	unchanged bool // the store has lost nothing
}

// origin says who has made a backup, and when.
type origin struct {
	identity, server string // either may be unknown
	time             time.Time
	stamp            storeloss.Stamp
}

// Report is the result of a restore.
type Report struct {
	Dir      bool   // the whole data directory was restored
	Replaced string // the file or the directory with the previous rooms, if those are kept
	// Unchanged is set if the store had lost nothing.
	Unchanged bool
	Notes     backup.Notes
}

// NewPlan chooses the backup. It changes no data, but marks a directory without rooms until a plan has been applied.
func NewPlan(ctx context.Context, r Request) (_ *Plan, err error) {
	r.Store = cmp.Or(r.Store, r.Dir.Path(datadir.Store))
	p := &Plan{req: r, isCarried: r.File != nil}
	if err := p.begin(); err != nil {
		return nil, err
	}
	if r.File != nil {
		return p, nil
	}
	p.source, err = openSource(ctx, r)
	if errors.Is(err, ErrNoBackups) && r.mayRepair() {
		p.noBackups = err
		return p, nil
	}
	if err != nil {
		return nil, err
	}
	if p.source.Key, err = r.readKey(p.source.from); err != nil {
		return nil, err
	}
	p.Bucket, p.isCarried, p.named = p.source.Bucket, p.source.from.HasOwnKey(), p.source
	p.Backup, err = p.source.choose(r.At)
	return p, err
}

// mayRepair reports whether the present store can serve instead of a backup: the server itself is to get its latest state.
func (r Request) mayRepair() bool {
	wantsLatest := r.At.IsZero()
	return wantsLatest && !r.TestCopy && hasRepairableStore(r.Store)
}

// isChosen reports whether the operator has named a time, to which every room is to return.
func (p *Plan) isChosen() bool { return !p.req.At.IsZero() }

func removeAll(dir string) { _ = os.RemoveAll(dir) } // or the next restore does

// Apply restores the backup. Call it once.
func (p *Plan) Apply(ctx context.Context) (r Report, err error) {
	p.before, _ = remote.ReadStanding(p.req.Dir.Path(datadir.Remote)) // a damaged directory must not prevent a restore
	if err := p.makeStaging(); err != nil {
		return r, err
	}
	defer func() { _ = os.RemoveAll(string(p.staging)) }() // unless it was moved into place
	var later laterBackups
	if p.noBackups == nil {
		if err := p.unpack(ctx); err != nil {
			return r, fmt.Errorf("read the backup: %w", err)
		}
		p.made.identity = remote.IdentityOf(p.staging)
		later = p.readLater(ctx)
	}
	if err := p.findRedis(ctx, later.head); err != nil {
		return r, err
	}
	r.Dir = !p.req.RoomsOnly
	switch {
	case p.redis.URL != "" && p.noBackups != nil:
		return r, p.noBackups
	case p.redis.URL != "":
		err = errors.Join(p.restoreRedis(ctx, later), os.RemoveAll(p.staging.Path(datadir.Store)))
	case p.keepsStore():
		r.Dir = false
		r.Replaced, err = p.repairStore(ctx, later)
	default:
		if err = p.prepareReplacement(ctx, p.lastingOfStore(ctx), later); err == nil && p.req.RoomsOnly {
			r.Replaced, err = p.replaceStore(ctx)
		}
	}
	if err == nil && r.Dir {
		r.Replaced, err = p.restoreDir(ctx, later.head)
	}
	if p.redis.URL != "" && r.Replaced != "" {
		p.notes.Addf("The previous secrets and settings are in %s, which has no rooms.", r.Replaced)
		r.Replaced = ""
	}
	if r.Dir {
		p.notes = append(p.notes, p.onServe...)
	}
	r.Notes, r.Unchanged = p.notes, p.unchanged && !r.Dir && r.Replaced == ""
	return r, err
}

// prepareReplacement readies the unpacked store for taking the place of the server's.
func (p *Plan) prepareReplacement(ctx context.Context, local backup.Lasting, later laterBackups) error {
	dir := p.staging.Path(datadir.Store)
	if err := p.keepLasting(ctx, dir, local, later); err != nil || !backup.HasStore(dir) {
		return err
	}
	return backup.WithTables(ctx, dir, func(store snapshot.Tables) error { return storeloss.RaiseStamp(ctx, store, 0, p.stampFor(later)) })
}

func (p *Plan) makeStaging() error {
	if p.req.RoomsOnly { // without the directory's lock, the name must be new
		dir, err := os.MkdirTemp(p.req.Scratch, "limpet-restore-")
		p.staging = datadir.Dir(dir)
		return err
	}
	p.staging = datadir.Dir(p.req.Dir.Path(datadir.Restoring))
	return os.RemoveAll(string(p.staging))
}

// findRedis finds out which store the server uses. A test copy must not use its original's Redis.
func (p *Plan) findRedis(ctx context.Context, head remote.Last) (err error) {
	if p.req.FindRedis == nil || p.req.TestCopy {
		return nil
	}
	backups := []datadir.Dir{p.staging}
	if newest := datadir.Dir(p.staging.Path("newest")); p.req.RoomsOnly && p.isLater(head) && p.downloadSecrets(ctx, head.Manifest, newest) == nil {
		backups = []datadir.Dir{newest, p.staging}
	}
	p.redis, err = p.req.FindRedis(backups...)
	return err
}

func (p *Plan) unpack(ctx context.Context) error {
	if p.req.File == nil {
		return p.source.explain(ctx, p.Backup, p.download(ctx))
	}
	file, err := p.req.File()
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	if store, ok := file.(*os.File); ok && IsDatabase(store.Name()) {
		_, err := sqlitestore.Restore(ctx, store.Name(), p.staging.Path(datadir.Store))
		return err
	}
	p.made.time, err = backup.Unpack(ctx, file, p.staging)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return errors.New("the file is truncated\nnothing was changed: copy it again, or restore another backup")
	}
	if err != nil {
		return fmt.Errorf("%w\nnothing was changed", err)
	}
	return p.keepDestination()
}

// restoreDir turns the unpacked backup into the data of the restored server, and returns where the previous data is.
func (p *Plan) restoreDir(ctx context.Context, head remote.Last) (replaced string, err error) {
	own := p.replacesOwnData()
	if err := p.keepSecrets(ctx, own, head); err != nil {
		return "", err
	}
	if err := p.ensureClusterKey(); err != nil {
		return "", err
	}
	if p.staging.Has(offsite.SettingsFile) {
		if err := p.adaptSettings(); err != nil {
			return "", err
		}
	}
	if err := p.assignRole(own); err != nil {
		return "", err
	}
	return p.install()
}
