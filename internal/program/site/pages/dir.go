package pages

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// Dir is the regular files of a directory, which symbolic links cannot escape. The directory is opened again for each
// file, so it may be replaced, or be a symbolic link that is.
type Dir string

// Open implements fs.FS.
func (d Dir) Open(name string) (fs.File, error) {
	root, err := os.OpenRoot(string(d))
	if err != nil {
		return nil, err
	}
	defer func() { _ = root.Close() }() // files stay open
	switch info, err := fs.Stat(root.FS(), name); {
	case err == nil && info.Mode().IsRegular(): // opening a pipe would block
		return root.FS().Open(name)
	case errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE), errors.Is(err, syscall.EIO):
		return nil, err
	}
	// Also a link that escapes or loops, and a name that is too long or that continues below a file.
	return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
}
