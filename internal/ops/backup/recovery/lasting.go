package recovery

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/internal/ops/deletion"
	"github.com/limpet-games/limpet/snapshot"
)

// laterBackups are the bucket's last backup by the server that has made the restored one, and its head. Each is zero if it
// is unknown: a bucket that is gone must not prevent the restore of a file.
type laterBackups struct{ bySameServer, head remote.Last }

func (p *Plan) readLater(ctx context.Context) (later laterBackups) {
	ctx, cancel := context.WithTimeout(ctx, offsite.LookupTimeout)
	defer cancel()
	err := p.findBucket(ctx)
	generations := slices.CompactFunc(slices.Clone(p.source.backups), func(a, b remote.ID) bool { return a.Generation == b.Generation })
	for i, id := range slices.Backward(generations) {
		last, unreadable := p.source.LastOf(ctx, p.source.backups, id.Generation)
		err = cmp.Or(err, unreadable)
		if i == len(generations)-1 {
			later.head = last
		}
		if p.isBySameServer(last) {
			later.bySameServer = last
			break
		}
	}
	if err != nil {
		p.notes.Addf("Users who were deleted or banned after this backup may return, because the newest remote backup is unreadable: %v", err)
	}
	return later
}

// findBucket lists the remote backups that a backup file names, if any.
func (p *Plan) findBucket(ctx context.Context) error {
	if !p.isCarried {
		return nil
	}
	r, err := offsite.RepositoryOf(p.staging)
	if err != nil || r.Bucket == nil {
		return err
	}
	all, err := remote.List(ctx, r.Bucket)
	if err == nil {
		p.source = source{Repository: r, backups: all}
	}
	return err
}

func (p *Plan) isBySameServer(last remote.Last) bool {
	if last.ID == (remote.ID{}) {
		return false
	}
	if last.ID.Generation == p.Backup.Generation {
		return true
	}
	if p.made.identity != "" {
		return p.made.identity == last.Manifest.Identity()
	}
	// The backup is of a release before 0.12.0.
	then, _ := remote.Latest(p.source.backups, p.made.time)
	return last.ID.Generation == then.Generation || last.Manifest.Server == p.made.server
}

// lastingOfStore reads the embedded store that the backup replaces.
func (p *Plan) lastingOfStore(ctx context.Context) backup.Lasting {
	if p.replacesTestCopy() {
		return backup.Lasting{}
	}
	return backup.LastingIn(ctx, p.req.Store, &p.notes)
}

// keepLasting brings the deletions and the bans of the unpacked store in dir up to date. local are those of the server's store.
func (p *Plan) keepLasting(ctx context.Context, dir string, local backup.Lasting, later laterBackups) error {
	bySameServer, head := later.bySameServer, later.head
	if !backup.HasStore(dir) {
		return nil
	}
	own := p.replacesOwnData() || p.req.RoomsOnly || p.redis.URL != "" // a Redis outlives its server's machine
	knowsBans := head.Bans != nil || (own && local.Bans != nil)
	if p.isLater(head) && !knowsBans {
		p.notes.Addf("The newest backup does not list its bans, so repeat those that you have made since this one.")
	}
	// The newest come first, because older bans then change nothing.
	trusted, others := []backup.Lasting{bySameServer.Lasting}, []backup.Lasting{head.Lasting, local}
	switch {
	case own && p.before.Holds(p.source.head()):
		trusted, others = []backup.Lasting{local, head.Lasting}, nil
	case own:
		trusted, others = []backup.Lasting{local, bySameServer.Lasting}, []backup.Lasting{{Deletions: head.Deletions}}
	}
	return backup.WithTables(ctx, dir, func(store snapshot.Tables) (err error) {
		for _, l := range trusted {
			l.MayLift = p.made.identity != "" || !p.req.RoomsOnly // a bare store may be of another cluster
			err = errors.Join(err, l.AddTo(ctx, store, &p.notes))
		}
		for _, l := range others {
			err = errors.Join(err, p.addFromOtherServer(ctx, store, l))
		}
		return err
	})
}

// addFromOtherServer adds the bans of a server that may have been a trial. Its deletions cannot be taken back, so they need
// the operator's word.
func (p *Plan) addFromOtherServer(ctx context.Context, store snapshot.Tables, l backup.Lasting) error {
	users, err := deletion.Unknown(ctx, store, l.Deletions)
	if err != nil {
		return err
	}
	if len(users) > 0 && !p.req.AllDeletions {
		p.notes.Addf("Another server has deleted %s, who will NOT be deleted here: %s. Unless that was a trial, delete them "+
			"again, or restore with --all-deletions.",
			english.Plural(len(users), "user", ""), display.Printable(strings.Join(users, ", ")))
		l.Deletions = nil
	}
	return l.AddTo(ctx, store, &p.notes)
}

// isLater reports whether a remote backup was made after the restored one.
func (p *Plan) isLater(last remote.Last) bool {
	if !p.isCarried {
		return last.ID.String() > p.Backup.String()
	}
	// A file that names no bucket has no time. The bucket is then that of the replaced data.
	return !p.made.time.IsZero() && last.ID.Time.After(p.made.time)
}
