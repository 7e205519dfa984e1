// Package recovery restores a whole server from a backup file or a remote backup.
//
//  1. The server's data stays as it is until a whole backup has been unpacked and verified beside it.
//  2. What a restore replaces is kept.
//  3. Deletions of users, bans and secrets do not go back in time. Another server's deletions apply only on request.
//  4. The restored server is a [remote.Copy], unless it replaces the data of the bucket's holder.
//  5. After a failure, [CheckFinished] keeps a server from starting without rooms, or with a part of the backup.
package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/limpet-games/limpet/internal/backup"
	"github.com/limpet-games/limpet/internal/backup/bucket"
	"github.com/limpet-games/limpet/internal/backup/offsite"
	"github.com/limpet-games/limpet/internal/backup/remote"
	"github.com/limpet-games/limpet/internal/supervisor/datadir"
)

// Request asks for a restore.
type Request struct {
	Dir      datadir.Dir // the caller holds its lock
	UID, GID int         // of the server's user

	File func() (io.ReadCloser, error) // opens a backup file; nil for a remote backup
	From string                        // as given to --backup-to; "" for the server's own
	Key  string                        // the key, or a file with it; "" for the server's own
	At   time.Time                     // zero for the latest backup

	TestCopy     bool // the restored server never speaks for the game
	AllDeletions bool // delete the users whom other servers have deleted, too

	// The executable that restores: its game, its name in advice, and the ID of its build.
	Game, Command, Build string
}

// Plan is a restore whose backup has been chosen.
type Plan struct {
	// The remote backup, and its bucket. They are zero for a file.
	Backup remote.ID
	Bucket bucket.Bucket

	req     Request
	source  source
	staging datadir.Dir
	notes   backup.Notes
	made    origin          // known once the backup is unpacked
	before  remote.Standing // of the server whose data is replaced
	// forHosts is set if the hosts of a cluster will run on the result. They need only its copy of Redis.
	forHosts bool
	// isCarried is set for a file, and for a directory with its own key. The restored server does not back up to those.
	isCarried bool
}

// origin says who has made a backup, and when.
type origin struct {
	identity, server string // either may be unknown
	time             time.Time
}

// Report is the result of a restore.
type Report struct {
	Replaced string // the directory with the previous data, if there was any
	Notes    backup.Notes
}

// NewPlan chooses the backup. It changes no data, but marks a directory without rooms until a plan has been applied.
func NewPlan(ctx context.Context, r Request) (_ *Plan, err error) {
	p := &Plan{req: r, staging: datadir.Dir(r.Dir.Path(datadir.Restoring)), isCarried: r.File != nil}
	if err := p.begin(); err != nil {
		return nil, err
	}
	if r.File != nil {
		return p, nil
	}
	if p.source, err = openSource(ctx, r); err != nil {
		return nil, err
	}
	if p.source.Key, err = r.readKey(p.source.from); err != nil {
		return nil, err
	}
	p.Bucket, p.isCarried = p.source.Bucket, p.source.from.HasOwnKey()
	p.Backup, err = p.source.choose(r.At)
	return p, err
}

// Apply restores the backup. Call it once.
func (p *Plan) Apply(ctx context.Context) (Report, error) {
	p.before, _ = remote.ReadStanding(p.req.Dir.Path(datadir.Remote)) // a damaged directory must not prevent a restore
	if err := os.RemoveAll(string(p.staging)); err != nil {
		return Report{}, err
	}
	defer func() { _ = os.RemoveAll(string(p.staging)) }() // or the next restore does
	if err := p.unpack(ctx); err != nil {
		return Report{}, fmt.Errorf("read the backup: %w", err)
	}
	if err := p.adapt(ctx); err != nil {
		return Report{}, err
	}
	replaced, err := p.install()
	return Report{replaced, p.notes}, err
}

// adviseOnServe adds a note about starting serve on the restored directory, if that is the next step.
func (p *Plan) adviseOnServe(format string, args ...any) {
	if !p.forHosts {
		p.notes.Addf(format, args...)
	}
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
	p.made.time, err = backup.Unpack(ctx, file, p.staging)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return errors.New("the file is truncated\nnothing was changed: copy it again, or restore another backup")
	}
	if err != nil {
		return fmt.Errorf("%w\nnothing was changed", err)
	}
	return p.keepDestination()
}

// adapt turns the unpacked backup into the data of the restored server.
func (p *Plan) adapt(ctx context.Context) error {
	p.made.identity = remote.IdentityOf(p.staging)
	bySameServer, head := p.readLater(ctx)
	own := p.replacesOwnData()
	if err := p.keepLasting(ctx, own, bySameServer, head); err != nil {
		return err
	}
	if err := p.keepSecrets(ctx, own, head); err != nil {
		return err
	}
	if p.staging.Has(offsite.SettingsFile) {
		if err := p.adaptSettings(); err != nil {
			return err
		}
	}
	return p.assignRole(own)
}
