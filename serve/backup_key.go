package serve

import (
	"context"
	"errors"
	"fmt"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/backup/check"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
)

// A server begins to send backups to a destination only under a key that its operator has: one from --backup-key, or one that
// backup --print-key has shown. Where it has backups already, it goes on with their key, and ps warns if nobody has that.

// errOtherBackupKey means that --backup-key was not taken, and that the server can go on with its own.
var errOtherBackupKey = errors.New("--backup-key is not the key of this server's backups, which keep theirs: " +
	"get that from limpet backup --print-key, or give --backup-to a new path for the new key")

// chooseBackupKey returns the key that a data directory must get, or the zero value if it keeps what it has. It changes nothing.
func (s *settings) chooseBackupKey(ctx context.Context, game string, dir datadir.Dir) (remote.Key, error) {
	var none remote.Key
	if s.backupTo == "" {
		return none, nil
	}
	last, err := offsite.LastDestination(dir)
	if err != nil {
		return none, err
	}
	goesOn := backup.WithoutCredentials(string(last)) == backup.WithoutCredentials(string(s.backupTo))
	if s.backupKey == "" || isSameFile(s.backupKey, dir.Path(datadir.BackupKey)) {
		switch hasKey := dir.Has(datadir.BackupKey); {
		case goesOn, hasKey && !offsite.KeyUnsaved(dir):
			return none, nil
		case hasKey:
			return none, errors.New("--backup-to is new, and " + saveKeyAdvice(game))
		}
		return none, fmt.Errorf("--backup-to needs a key that outlives this machine: make one with %s backup --new-key, keep it in a "+
			"password manager, and give it to --backup-key or %s", game, setting("backup-key", "KEY"))
	}
	given, err := offsite.LoadKey(s.backupKey)
	held, heldErr := offsite.KeyOf(dir)
	switch hasBackups := goesOn && heldErr == nil; {
	case err != nil && hasBackups: // the operator may have taken the file away
		return none, nil
	case err != nil:
		return none, fmt.Errorf("--backup-key: %w", err)
	case hasBackups && held.Text() != given.Text() && !s.hasWrongKey(ctx, dir):
		return none, errOtherBackupKey
	}
	return given, nil
}

// hasWrongKey reports whether the key of a data directory is known not to open its backups.
func (s *settings) hasWrongKey(ctx context.Context, dir datadir.Dir) bool {
	ctx, cancel := context.WithTimeout(ctx, offsite.LookupTimeout)
	defer cancel()
	b, err := s.backupTo.Open()
	return err == nil && errors.Is(check.Key(ctx, dir, b), check.ErrWrongKey)
}

// takeBackupKey is for serve, which starts with the key that it has rather than not at all.
func (s *settings) takeBackupKey(ctx context.Context, game string, dir datadir.Dir) error {
	switch key, err := s.chooseBackupKey(ctx, game, dir); {
	case errors.Is(err, errOtherBackupKey):
		s.doubts = append(s.doubts, err.Error())
		return nil
	case err != nil || key == (remote.Key{}):
		return err
	default:
		return offsite.AdoptKey(dir, key)
	}
}
