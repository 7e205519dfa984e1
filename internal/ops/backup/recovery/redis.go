package recovery

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/backup/hosted"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/snapshot/redisstore"
	"github.com/limpet-games/limpet/snapshot/storedump"
)

// Redis is a server's Redis.
type Redis struct {
	URL    string // "" if the server uses the embedded store
	Config redisstore.Config
	Name   string // the URL without credentials
	// OfBackup is set if only the backup's settings name it. Its rooms may then be those of a server that is still in use.
	OfBackup bool
}

// Use calls f with the Redis, and names that in errors. It adds the warnings about its configuration to notes.
func (r Redis) Use(ctx context.Context, notes *backup.Notes, f func(*redisstore.Store) error) error {
	redisstore.LogClient(zerolog.Nop()) // its errors are returned too
	store, warnings, err := redisstore.OpenTarget(ctx, r.URL, r.Config)
	if err == nil {
		err = errors.Join(f(store), store.Shut())
	} else if r.OfBackup {
		err = fmt.Errorf("%w\nthe backup names this Redis: set --redis to use another", err)
	}
	for _, warning := range warnings {
		notes.Addf("warning: %s", warning)
	}
	if err != nil {
		return fmt.Errorf("the Redis at %s: %w", r.Name, err)
	}
	return nil
}

// hostsWait outlasts the lease of a host that has just crashed.
const hostsWait = 5 * time.Second

// hostsNotice is the time in which running hosts read that a loss is settled, and check their health again. Until then, they
// refuse new rooms, and ask for a restore.
const hostsNotice = 2 * time.Second

var (
	errHostsRun = errors.New("hosts are running on it, so nothing was changed\n" +
		"to return every room to the backup, stop them first; without --at, restore brings back only what is lost")
	errOfBackup = errors.New("it has rooms, and only the backup names it, so nothing was changed\n" +
		"to replace its rooms, name it with --redis; to practice, use --test-copy")
)

// mustReplace reports whether the backup replaces all that Redis has: because the operator has named a time, or because a
// replacement has not ended. An empty Redis needs none, so hosts may run on it.
func (p *Plan) mustReplace(ctx context.Context, store *redisstore.Store) (bool, error) {
	for began := time.Now(); ; {
		use, err := store.Use(ctx)
		switch replaces := use.Incomplete || use.HasRooms && p.isChosen(); {
		case err != nil, !replaces:
			return false, err
		case p.redis.OfBackup:
			return false, errOfBackup
		case !use.HasHosts:
			return true, nil
		case time.Since(began) > hostsWait || !retry.Sleep(ctx, hostsWait/10):
			return false, errHostsRun
		}
	}
}

// restoreRedis puts the unpacked store into Redis.
func (p *Plan) restoreRedis(ctx context.Context, later laterBackups) error {
	return p.redis.Use(ctx, &p.notes, func(store *redisstore.Store) error {
		if !backup.HasStore(p.staging.Path(datadir.Store)) {
			return p.withoutRooms(ctx, store)
		}
		replaces, err := p.mustReplace(ctx, store)
		if err != nil {
			return err
		}
		stored, err := backup.LastingOf(ctx, store)
		if err != nil {
			return err
		}
		state, err := store.Table(ctx, offsite.StateTable, 0)
		if err != nil {
			return err
		}
		identity, _ := os.ReadFile(p.staging.Path(datadir.ServerID)) // an early release has none
		sameHosts := string(state.Rows[offsite.IdentityRow]) == string(identity)
		if replaces {
			if err := p.replaceRedis(ctx, store, stored, later); err != nil {
				return err
			}
			return p.continueBackups(ctx, store, later.head, sameHosts)
		}
		result, err := p.mergeInto(ctx, store, "the Redis at "+p.redis.Name, stored, later)
		if err != nil || !result.Settled {
			return err
		}
		err = p.continueBackups(ctx, store, later.head, sameHosts || result.Loss.Watched)
		retry.Sleep(ctx, hostsNotice)
		return err
	})
}

// withoutRooms handles a file that a server on Redis has written before release 0.14. It is good only for a new machine.
func (p *Plan) withoutRooms(ctx context.Context, store *redisstore.Store) error {
	use, err := store.Use(ctx)
	if err == nil && (p.req.RoomsOnly || !use.HasRooms) {
		return errors.New("the file has none of its rooms, so nothing was changed: restore from the bucket or directory of --backup-to")
	}
	p.notes.Addf("The file has no rooms, so those in the Redis at %s stay.", p.redis.Name)
	return err
}

func (p *Plan) replaceRedis(ctx context.Context, store *redisstore.Store, stored backup.Lasting, later laterBackups) error {
	if err := p.prepareReplacement(ctx, stored, later); err != nil {
		return err
	}
	return p.export(ctx, p.staging.Path(datadir.Store), func(rooms storedump.Source) error {
		copied, err := store.Import(ctx, rooms, true, func(done storedump.Progress) { p.req.progress(done.Rooms) })
		if err == nil {
			p.notes = slices.Insert(p.notes, 0, fmt.Sprintf("The Redis at %s now has the backup's %s, and no other.",
				p.redis.Name, english.Plural(copied.Rooms, "room", "")))
		}
		return err
	})
}

// continueBackups lets the hosts of a cluster go on with the bucket. Unless they are known to be the ones that have used it, they
// watch it first. A server has its standing in its data directory.
func (p *Plan) continueBackups(ctx context.Context, store *redisstore.Store, head remote.Last, sameHosts bool) error {
	identity, err := os.ReadFile(p.staging.Path(datadir.ServerID))
	if err != nil || p.req.File != nil {
		return nil // the hosts report a bucket that is not theirs
	}
	var standing remote.Standing
	if sameHosts && p.isBySameServer(head) {
		standing = remote.HolderOf(head.ID)
	}
	if err := hosted.Continue(ctx, store, identity, standing); err != nil {
		return fmt.Errorf("the rooms are restored, but the hosts make no backups until you run %s backup --take-over: %w", p.req.Command, err)
	}
	return nil
}
