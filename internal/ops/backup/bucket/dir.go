package bucket

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/limpet-games/limpet/internal/base/sys/atomicfile"
)

// Dir is a Bucket in a directory. It never creates that directory, whose absence may mean that a disk is not mounted.
type Dir string

func (d Dir) path(name string) string { return filepath.Join(string(d), filepath.FromSlash(name)) }

// String implements [Bucket].
func (d Dir) String() string { return string(d) }

// Put implements [Bucket].
func (d Dir) Put(ctx context.Context, name string, data []byte) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	folder := filepath.Dir(d.path(name))
	err := os.Mkdir(folder, 0o700)
	if err == nil {
		err = atomicfile.SyncDir(string(d))
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return atomicfile.Copy(d.path(name), atomicfile.Options{}, bytes.NewReader(data))
}

// Get implements [Bucket].
func (d Dir) Get(ctx context.Context, name string) ([]byte, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	file, err := os.Open(d.path(name))
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	return ReadObject(file)
}

// List implements [Bucket].
func (d Dir) List(_ context.Context, folder, after string) (map[string]int64, error) {
	entries, err := os.ReadDir(d.path(folder))
	if errors.Is(err, fs.ErrNotExist) {
		_, err = os.Stat(string(d))
	}
	if err != nil {
		return nil, err
	}
	sizes := map[string]int64{}
	for _, entry := range entries {
		name := folder + "/" + entry.Name()
		if name < after || entry.IsDir() {
			continue
		}
		switch info, err := entry.Info(); {
		case err == nil:
			sizes[name] = info.Size()
		case !errors.Is(err, fs.ErrNotExist): // otherwise it has just been deleted
			return nil, err
		}
	}
	return sizes, nil
}

// Delete implements [Bucket].
func (d Dir) Delete(ctx context.Context, name string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := os.Remove(d.path(name)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
