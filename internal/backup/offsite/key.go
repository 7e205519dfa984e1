package offsite

import (
	"fmt"
	"os"
	"strings"

	"github.com/limpet-games/limpet/internal/backup/remote"
	"github.com/limpet-games/limpet/internal/supervisor/datadir"
	"github.com/limpet-games/limpet/internal/sys/textfile"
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

// RepositoryOf returns the remote backups of a data directory. Its Bucket is nil if there are none.
func RepositoryOf(dir datadir.Dir) (r remote.Repository, err error) {
	to, err := LastDestination(dir)
	if err != nil || to == "" {
		return r, err
	}
	if r.Key, err = ReadKey(dir.Path(datadir.BackupKey)); err != nil {
		return r, err
	}
	r.Bucket, err = to.Open()
	return r, err
}

// KeyOf returns the key of a data directory.
func KeyOf(dir datadir.Dir) (remote.Key, error) {
	if !dir.Has(datadir.BackupKey) {
		return remote.Key{}, noDestination(dir)
	}
	return ReadKey(dir.Path(datadir.BackupKey))
}

// KeyUnsaved reports whether the key may exist only in the data directory.
func KeyUnsaved(dir datadir.Dir) bool { return dir.Has(unsavedFile) }

// MarkKeySaved records that an operator has got the key.
func MarkKeySaved(dir datadir.Dir) error { return os.RemoveAll(dir.Path(unsavedFile)) }
