// Package check proves that a server's backups can be restored. [Restore] tries it once, and a [Scheduler] decides
// when. [Access] tries a bucket before it is first used.
package check

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

// Result is the outcome of a check. It passes between processes as JSON.
type Result struct {
	Rooms int    `json:"rooms"`
	Error string `json:"error,omitempty"`
	// WrongKey is set if the key is missing, or does not open the backup.
	WrongKey bool `json:"wrong_key,omitempty"`
	// DamagedObject names an object that the server must replace.
	DamagedObject string `json:"damaged_object,omitempty"`
}

// Failure returns the result of a check that err has ended.
func Failure(err error) Result {
	r := Result{Error: fmt.Sprintf("%.500s", err), WrongKey: errors.Is(err, ErrWrongKey)}
	if damage, ok := errors.AsType[*remote.DamageError](err); ok {
		r.DamagedObject = damage.Object
	}
	return r
}

// Restore restores the newest backup of a data directory into the empty directory scratch, and reads all its rooms.
// Like an operator who has lost the machine, it uses nothing but the bucket and the key in the server's key file.
func Restore(ctx context.Context, dir datadir.Dir, scratch string) Result {
	if _, err := offsite.ReadKey(dir.Path(datadir.BackupKey)); err != nil && dir.Has(datadir.BackupURL) {
		return Failure(fmt.Errorf("%w: %w", wrongKey(dir), err))
	}
	r, err := offsite.RepositoryOf(dir)
	if err != nil {
		return Failure(err)
	}
	if r.Bucket == nil {
		return Failure(errors.New("this server has made no backups"))
	}
	rooms, err := restore(ctx, r, datadir.Dir(scratch))
	switch {
	case errors.Is(err, remote.ErrOtherKey) && dir.Has(datadir.BackupURL):
		return Failure(wrongKey(dir))
	case err != nil:
		return Failure(err)
	}
	return Result{Rooms: rooms}
}

var errNoBackup = errors.New("has no backup")

func newest(ctx context.Context, r remote.Repository) (remote.Manifest, error) {
	all, err := remote.List(ctx, r.Bucket)
	if err != nil {
		return remote.Manifest{}, err
	}
	if len(all) == 0 {
		return remote.Manifest{}, fmt.Errorf("%s %w", r.Bucket, errNoBackup)
	}
	return r.Manifest(ctx, all[len(all)-1])
}

func restore(ctx context.Context, r remote.Repository, to datadir.Dir) (rooms int, err error) {
	m, err := newest(ctx, r)
	if err != nil {
		return 0, err
	}
	var names []string
	for name := range m.Files {
		if name != sqlitestore.FileName {
			names = append(names, name)
		}
	}
	// Without the secret no guest would be recognized. Only hosts on loopback can run without one.
	if !slices.Contains(names, datadir.ClusterKey) && m.OfRedis == nil {
		return 0, fmt.Errorf("the backup has no file %q", datadir.ClusterKey)
	}
	if err := r.RestoreFiles(ctx, m, string(to), names); err != nil {
		return 0, err
	}
	if err := r.RestoreStore(ctx, m, to.Path(datadir.Store)); err != nil {
		return 0, err
	}
	if len(m.Damaged) > 0 {
		return 0, errors.New("it lacks the latest state of damaged data: " + strings.Join(m.Damaged[:min(len(m.Damaged), api.MaxNamed)], ", "))
	}
	keyFile := ""
	slices.Sort(names) // a host's argument, which overrides the variable, comes last
	for _, name := range names {
		if strings.HasSuffix(name, "checkpoint-keys-file") {
			keyFile = to.Path(name)
		}
	}
	return readRooms(ctx, to.Path(datadir.Store), keyFile)
}
