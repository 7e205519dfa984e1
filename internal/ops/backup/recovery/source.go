package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
)

// source is a bucket with backups.
type source struct {
	remote.Repository
	from    offsite.Destination
	backups []remote.ID
}

// ErrNoBackups means that a request names no place with backups.
var ErrNoBackups = errors.New("found no backups")

// openSource lists the backups of a request, and fails if there are none. It leaves the key to the caller.
func openSource(ctx context.Context, r Request) (s source, err error) {
	if r.From == "" {
		s.from, err = offsite.LastDestination(r.Dir)
	} else {
		s.from, err = offsite.ParseDestination(r.From)
	}
	if err != nil {
		return s, err
	}
	if s.from == "" && offsite.DefaultOf(r.Dir).HasOwnKey() {
		s.from = offsite.DefaultOf(r.Dir)
	}
	if s.from == "" {
		return s, fmt.Errorf("%w: name their bucket or directory, as it was given to --backup-to", ErrNoBackups)
	}
	if s.Bucket, err = s.from.Open(); err != nil {
		return s, err
	}
	if s.backups, err = remote.List(ctx, s.Bucket); err == nil && len(s.backups) == 0 {
		err = fmt.Errorf("%w in %s: name it as it was given to --backup-to or to limpet backup", ErrNoBackups, s.Bucket)
	}
	return s, err
}

// head returns the newest backup, or zero for the zero source.
func (s source) head() remote.ID {
	if len(s.backups) == 0 {
		return remote.ID{}
	}
	return s.backups[len(s.backups)-1]
}

// choose returns the last backup up to a time or, if that is zero, the head.
func (s source) choose(at time.Time) (remote.ID, error) {
	if at.IsZero() {
		return s.head(), nil
	}
	until := at
	if at.Nanosecond() == 0 { // commands print the times of backups to the second
		until = at.Add(time.Second - 1)
	}
	id, ok := remote.Latest(s.backups, until)
	if !ok {
		return id, fmt.Errorf("there is no backup of %s or earlier: the oldest is of %s", at.UTC().Format(time.RFC3339), offsite.TimeOf(s.backups[0]))
	}
	return id, nil
}

func (r Request) readKey(from offsite.Destination) (remote.Key, error) {
	switch {
	case from.HasOwnKey():
		return offsite.ReadKey(from.OwnKey())
	case r.Key != "":
		return offsite.LoadKey(r.Key)
	case !r.Dir.Has(datadir.BackupKey):
		return remote.Key{}, errors.New("remote backups are encrypted: set --backup-key to the key that the server was given or that " +
			"limpet backup --print-key has shown, which is also " + datadir.BackupKey + " in the server's data directory")
	}
	return offsite.ReadKey(r.Dir.Path(datadir.BackupKey))
}

// explain adds the way out of a damaged backup to its error. To lose more play is the operator's decision.
func (s source) explain(ctx context.Context, id remote.ID, err error) error {
	damage, ok := errors.AsType[*remote.DamageError](err)
	if !ok {
		return err
	}
	if errors.Is(err, remote.ErrOtherKey) {
		return fmt.Errorf("%w\nnothing was changed: check --backup-key, or choose another backup with --list and --at", err)
	}
	whole, searchErr := s.LatestWhole(ctx, s.backups[:slices.Index(s.backups, id)], damage.Object)
	if searchErr != nil {
		return fmt.Errorf("%w\nnothing was changed: %w", err, searchErr)
	}
	return fmt.Errorf("%w\nnothing was changed: restore the last backup that does not need it with --at %s", err, offsite.TimeOf(whole))
}

// Listed is a remote backup.
type Listed struct {
	remote.ID
	Server string // the name of its maker, or why that is unknown
}

// List returns the remote backups of a request, oldest first. It needs neither the key nor the directory's lock.
func List(ctx context.Context, r Request) (all []Listed, err error) {
	s, err := openSource(ctx, r)
	if err != nil {
		return nil, err
	}
	var server string
	for i, id := range s.backups {
		if i == 0 || id.Generation != s.backups[i-1].Generation {
			server = r.serverOf(ctx, s, id)
		}
		all = append(all, Listed{id, server})
	}
	return all, nil
}

// serverOf names the maker of a backup, or says why it cannot.
func (r Request) serverOf(ctx context.Context, s source, id remote.ID) string {
	key, err := r.readKey(s.from)
	if err != nil {
		return fmt.Sprintf("server %d (its name needs a valid --backup-key)", id.Generation)
	}
	m, err := remote.Repository{Bucket: s.Bucket, Key: key}.Manifest(ctx, id)
	if err != nil {
		return fmt.Sprintf("server %d (its name is unreadable)", id.Generation)
	}
	return display.Printable(m.Server)
}

// IsDatabase reports whether a file is the backup of a SQLite store alone, as limpet backup wrote them before release 0.14.
func IsDatabase(name string) bool {
	const magic = "SQLite format 3"
	if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() { // a pipe can be read only once
		return false
	}
	file, err := os.Open(name)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }()
	head := make([]byte, len(magic))
	_, err = io.ReadFull(file, head)
	return err == nil && string(head) == magic
}
