package backup

import (
	"errors"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/limpet-games/limpet/internal/node/datadir"
)

// This file handles the files that a backup has beside the store.

// IsSecret reports whether a clean path in a data directory belongs to its secrets or its certificates.
func IsSecret(name string) bool {
	return strings.HasPrefix(name, datadir.Secrets+"/") || strings.HasPrefix(name, datadir.Certificates+"/")
}

// EachSecret calls f with the names of a data directory's secrets and certificates.
func EachSecret(data fs.FS, f func(name string) error) error {
	for _, dir := range []string{datadir.Secrets, datadir.Certificates} {
		err := fs.WalkDir(data, dir, func(name string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Type().IsRegular() && path.Ext(name) != ".lock" {
				err = f(name)
			}
			if dir == datadir.Certificates && errors.Is(err, fs.ErrNotExist) { // there are none, or one is being replaced
				return nil
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// CreateFile durably creates a file of a backup, and its directory, for their owner alone.
func CreateFile(path string, contents io.Reader) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, contents)
	return errors.Join(err, file.Sync(), file.Close())
}

// WithoutCredentials returns the destination of remote backups as a backup that is carried away has it, which must not give
// access to the bucket. A restore then takes the credentials from the environment.
func WithoutCredentials(destination string) string {
	if filepath.IsAbs(destination) {
		return destination
	}
	u, err := url.Parse(destination)
	if err != nil {
		return ""
	}
	query := u.Query()
	query.Del("token")
	u.User, u.RawQuery = nil, query.Encode()
	return u.String()
}
