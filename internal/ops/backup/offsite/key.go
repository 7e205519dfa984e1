package offsite

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/textfile"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/supervisor"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
)

// unsavedFile exists until an operator has asked for a generated key.
const unsavedFile = datadir.Remote + "/key-unsaved"

// maxKeyFile is the maximum size of a file with a key.
const maxKeyFile = 64 << 10

// ReadKey reads a file with a key.
func ReadKey(path string) (remote.Key, error) {
	text, err := textfile.Read(path, maxKeyFile)
	if err != nil {
		return remote.Key{}, err
	}
	key, err := remote.ParseKey(string(text))
	if err != nil {
		return key, fmt.Errorf("%s: %w", path, err)
	}
	return key, nil
}

// LoadKey returns the key of --backup-key, which has either its text or the name of its file.
func LoadKey(textOrPath string) (remote.Key, error) {
	if strings.Contains(textOrPath, remote.KeyPrefix) {
		return remote.ParseKey(textOrPath)
	}
	return ReadKey(textOrPath)
}

// RepositoryOf returns the backups that the server with a data directory has last made. Its Bucket is nil if there are none.
func RepositoryOf(dir datadir.Dir) (remote.Repository, error) {
	switch to, err := LastDestination(dir); {
	case err != nil:
		return remote.Repository{}, err
	case to != "":
		return to.Repository(dir.Path(datadir.BackupKey))
	case DefaultOf(dir).HasOwnKey():
		return DefaultOf(dir).Repository("")
	}
	return remote.Repository{}, nil
}

// Repository opens the backups in d with a value of --backup-key, which a directory with its own key does not need.
func (d Destination) Repository(key string) (r remote.Repository, err error) {
	switch {
	case d.HasOwnKey():
		r.Key, err = ReadKey(d.OwnKey())
	case key == "":
		err = errors.New("these backups are encrypted: set --backup-key")
	default:
		r.Key, err = LoadKey(key)
	}
	if err == nil {
		r.Bucket, err = d.Open()
	}
	return r, err
}

// KeyOf returns the key of a data directory.
func KeyOf(dir datadir.Dir) (remote.Key, error) {
	if !dir.Has(datadir.BackupKey) {
		return remote.Key{}, noDestination(dir)
	}
	return ReadKey(dir.Path(datadir.BackupKey))
}

// AdoptKey makes a key that the operator has the key of a data directory. Another one that was there is kept beside it, because it
// may have backups elsewhere.
func AdoptKey(dir datadir.Dir, key remote.Key) error {
	held, err := KeyOf(dir)
	if err == nil && held.Text() == key.Text() { // the disk may be full
		return MarkKeySaved(dir)
	}
	path := dir.Path(datadir.BackupKey)
	if dir.Has(datadir.BackupKey) {
		if err := os.Rename(path, fmt.Sprint(path, ".until-", time.Now().UnixMilli())); err != nil {
			return err
		}
	}
	if err := supervisor.WriteFile(path, []byte(key.Text()+"\n")); err != nil {
		return err
	}
	return MarkKeySaved(dir)
}

// KeyUnsaved reports whether the key may exist only in the data directory.
func KeyUnsaved(dir datadir.Dir) bool { return dir.Has(unsavedFile) }

// MarkKeySaved records that an operator has got the key.
func MarkKeySaved(dir datadir.Dir) error { return os.RemoveAll(dir.Path(unsavedFile)) }
