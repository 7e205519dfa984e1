package check

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/backup/bucket"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
)

// ErrWrongKey means that a server's key file was lost or replaced, or that the backups are another server's.
var ErrWrongKey = errors.New("the key in " + datadir.BackupKey + " does not open the backups")

// previousKeyFile gets the key of a running server whose key file has changed. Otherwise that key would end with the process.
const previousKeyFile = datadir.BackupKey + ".previous"

func wrongKey(dir datadir.Dir) error {
	source := "from your copy of it"
	if _, err := os.Lstat(dir.Path(previousKeyFile)); err == nil {
		source = "from " + dir.Path(previousKeyFile)
	}
	return fmt.Errorf("%w: put their key back %s, or restart with a new path in --backup-to and a new --backup-key", ErrWrongKey, source)
}

// Key is the quick part of a check. It returns an error that wraps [ErrWrongKey] if the bucket has backups, and the key
// of the data directory does not open the newest.
func Key(ctx context.Context, dir datadir.Dir, b bucket.Bucket) error {
	key, err := offsite.ReadKey(dir.Path(datadir.BackupKey))
	if err != nil {
		return err
	}
	switch _, err := newest(ctx, remote.Repository{Bucket: b, Key: key}); {
	case errors.Is(err, errNoBackup):
		return nil
	case errors.Is(err, remote.ErrOtherKey):
		return wrongKey(dir)
	default:
		return err
	}
}
