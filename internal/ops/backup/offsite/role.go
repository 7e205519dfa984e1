package offsite

import (
	"errors"
	"os"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/backup/bucket"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
)

// ServerName names the server with a data directory in its backups.
func ServerName(dir datadir.Dir) string {
	host, err := os.Hostname()
	if err != nil {
		host = "unknown"
	}
	return host + ":" + string(dir)
}

// TakeOver tells a server, which may be running, to write its next backup whoever wrote the last. It returns the bucket.
func TakeOver(dir datadir.Dir) (bucket.Bucket, error) {
	if dir.Has(datadir.TestCopy) {
		return nil, errors.New("this server is a test copy: to replace the original, restore again without --test-copy")
	}
	r, err := RepositoryOf(dir)
	if err != nil {
		return nil, err
	}
	if r.Bucket == nil {
		return nil, noDestination(dir)
	}
	return r.Bucket, remote.TakeOver(dir.Path(datadir.Remote))
}

// IsCopy reports whether the server in a directory must leave the bucket, the alerts and the heartbeat to its original.
func IsCopy(dir datadir.Dir) bool {
	s, _ := remote.ReadStanding(dir.Path(datadir.Remote)) // each backup reports the error
	return dir.Has(datadir.TestCopy) || (s.Role() == remote.Copy && dir.Has(datadir.BackupURL))
}

// EnsureIdentity gives a starting server an identity if it has none, or has that of the directory from which it was copied.
func EnsureIdentity(dir datadir.Dir) error {
	s, _ := remote.ReadStanding(dir.Path(datadir.Remote)) // likewise
	sharesBucket := s.Copied() && dir.Has(datadir.BackupURL)
	if dir.Has(datadir.ServerID) && !sharesBucket {
		return nil
	}
	return backup.RenewIdentity(dir)
}
