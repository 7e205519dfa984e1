// Package atomicfile replaces files so that readers find either the old or the new contents.
package atomicfile

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// Options control Replace.
type Options struct {
	// Mode is the file's permissions, whatever the umask. By default only the owner has access.
	Mode fs.FileMode

	// Shared gives the temporary file a random name. Set it if there may be several writers, or if the directory is the
	// user's. Otherwise the name is PATH.new, so that the next call removes what a crash has left.
	Shared bool

	// NoSync does not wait for the disk. A power cut can then leave the file incomplete.
	NoSync bool
}

// Replace creates or replaces the file at path with what fill writes. If path is a symbolic link, it replaces the link.
// The new contents are durable when it returns nil. After an error the file is unchanged, unless only the sync of its directory has failed.
func Replace(path string, o Options, fill func(*os.File) error) error {
	f, err := o.create(path)
	if err != nil {
		return err
	}
	err = fill(f)
	if err == nil && o.Mode != 0 {
		err = f.Chmod(o.Mode)
	}
	if err == nil && !o.NoSync {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	if o.NoSync {
		return nil
	}
	return syncDir(filepath.Dir(path))
}

// syncDir is a variable for tests.
var syncDir = SyncDir

// Copy is like Replace, with the contents of r.
func Copy(path string, o Options, r io.Reader) error {
	return Replace(path, o, func(f *os.File) error {
		_, err := io.Copy(f, r)
		return err
	})
}

// create creates the temporary file. It never opens an existing one, which could be a link that another user has made.
func (o Options) create(path string) (*os.File, error) {
	if o.Shared {
		return os.CreateTemp(filepath.Dir(path), ".limpet-*")
	}
	next := path + ".new"
	_ = os.Remove(next) // if a file remains, OpenFile fails
	return os.OpenFile(next, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
}
