package remote

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

// downloads is the number of blobs that are fetched at once.
const downloads = 8

// RestoreStore creates a backup's store in dir, which must not have one. It needs space there for the layers too.
func (r Repository) RestoreStore(ctx context.Context, m Manifest, dir string) error {
	if len(m.Layers) == 0 {
		return r.RestoreFiles(ctx, m, dir, []string{roomsFile})
	}
	return r.withBlobs(ctx, m.Layers, dir, func(read blobReader) error {
		return sqlitestore.Rebuild(ctx, dir, len(m.Layers), func(i int, use func(io.Reader) error) error { return read(m.Layers[i], use) })
	})
}

// RestoreFiles creates some of a backup's files in dir, for its owner alone.
func (r Repository) RestoreFiles(ctx context.Context, m Manifest, dir string, names []string) error {
	var blobs []blob
	for _, name := range names {
		f, ok := m.Files[name]
		if !ok || !filepath.IsLocal(name) {
			return fmt.Errorf("the backup has no file %q", name)
		}
		blobs = append(blobs, f.blob)
	}
	return r.withBlobs(ctx, blobs, dir, func(read blobReader) error {
		for i, name := range names {
			if err := read(blobs[i], func(plain io.Reader) error { return backup.CreateFile(filepath.Join(dir, name), plain) }); err != nil {
				return err
			}
		}
		return nil
	})
}

// blobReader passes the contents of a blob to use.
type blobReader func(b blob, use func(io.Reader) error) error

// withBlobs downloads and verifies blobs, and keeps them below dir while f runs.
func (r Repository) withBlobs(ctx context.Context, blobs []blob, dir string, f func(blobReader) error) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	scratch, err := os.MkdirTemp(dir, ".download-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(scratch) }()
	pathOf := func(b blob) string { return filepath.Join(scratch, fmt.Sprintf("%x", b.SHA256)) }
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(downloads)
	for _, b := range blobs {
		group.Go(func() error {
			file, err := os.Create(pathOf(b))
			if err != nil {
				return err
			}
			return errors.Join(b.copyTo(ctx, r.Bucket, file), file.Close())
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return f(func(b blob, use func(io.Reader) error) error {
		file, err := os.Open(pathOf(b))
		if err != nil {
			return err
		}
		defer func() { _ = file.Close() }()
		return r.Key.unseal(bufio.NewReader(file), use)
	})
}

// LatestWhole returns the newest of the backups that needs neither a damaged object, nor one that is missing or truncated.
func (r Repository) LatestWhole(ctx context.Context, all []ID, damaged string) (ID, error) {
	objects, err := r.Bucket.List(ctx, blobFolder, "")
	if err != nil {
		return ID{}, err
	}
	delete(objects, damaged)
	i, _, err := r.findManifest(ctx, all, func(m Manifest) bool { return wholeIn(objects, m.blobs()...) })
	if err != nil {
		return ID{}, err
	}
	if i < 0 {
		return ID{}, errors.New("no earlier backup is whole")
	}
	return all[i], nil
}
