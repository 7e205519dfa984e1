package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/backup/check"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
)

// printKey implements backup --print-key.
func printKey(ctx context.Context, dir datadir.Dir, std Streams) error {
	key, err := offsite.KeyOf(dir)
	if err == nil {
		err = checkKey(ctx, dir, std.Err)
	}
	if err != nil {
		return err
	}
	if err := writeKey(key, std); err != nil {
		return err
	}
	return offsite.MarkKeySaved(dir)
}

// printNewKey implements backup --new-key.
func printNewKey(std Streams) error {
	key, err := remote.NewKey()
	if err != nil {
		return err
	}
	return writeKey(key, std)
}

func writeKey(key remote.Key, std Streams) error {
	if err := MakePrivate(std.Out); err != nil {
		_, _ = fmt.Fprintf(std.Err, "Other users may be able to read this key: %v\n", err)
	}
	if _, err := fmt.Fprintln(std.Out, key.Text()); err != nil {
		return err
	}
	_, _ = fmt.Fprintln(std.Err, "Keep this key off this machine, as in a password manager. No remote backup can be restored without it.")
	return nil
}

// MakePrivate restricts out to its owner if it is a regular file, which a shell has created with its own umask.
func MakePrivate(out io.Writer) error {
	file, ok := out.(*os.File)
	if !ok {
		return nil
	}
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Mode().Perm()&0o077 == 0 {
		return err
	}
	return file.Chmod(info.Mode().Perm() &^ 0o077)
}

// checkKey keeps backup --print-key from printing a key that opens nothing. A bucket that is down must not withhold it.
func checkKey(ctx context.Context, dir datadir.Dir, warnings io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, offsite.LookupTimeout)
	defer cancel()
	r, err := offsite.RepositoryOf(dir)
	if err == nil && dir.Has(datadir.BackupURL) {
		err = check.Key(ctx, dir, r.Bucket)
	}
	if err == nil || errors.Is(err, check.ErrWrongKey) {
		return err
	}
	_, _ = fmt.Fprintf(warnings, "The key could not be tried on a backup: %v\n", err)
	return nil
}
