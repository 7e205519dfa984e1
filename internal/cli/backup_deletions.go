package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/limpet-games/limpet/internal/ops/deletion"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

// DeletionsIn returns the records of deleted users in the SQLite store that a restore is about to replace. That store may
// be missing or damaged, which must not prevent the restore, so a failure is only reported to out.
func DeletionsIn(ctx context.Context, dir string, out io.Writer) (records []byte) {
	if errors.Is(statStore(dir), os.ErrNotExist) {
		return nil
	}
	store, err := sqlitestore.OpenReadOnly(ctx, dir, sqlitestore.Config{})
	if err == nil {
		records, err = deletion.Export(ctx, store)
		err = errors.Join(err, store.Shut())
	}
	if err != nil {
		_, _ = fmt.Fprintf(out, "The replaced store cannot say which users were deleted since the backup, so delete them again: %v\n", err)
	}
	return records
}

// AddDeletions adds records of deleted users to a restored SQLite store, and tells out if some are new to it.
func AddDeletions(ctx context.Context, dir string, records []byte, out io.Writer) error {
	if len(records) == 0 || errors.Is(statStore(dir), os.ErrNotExist) {
		return nil
	}
	store, err := sqlitestore.Open(ctx, dir, sqlitestore.Config{})
	var users int
	if err == nil {
		users, err = deletion.Merge(ctx, store, records)
		err = errors.Join(err, store.Shut())
	}
	if err != nil {
		return fmt.Errorf("keep deleted users out of the restored store: %w", err)
	}
	if users > 0 {
		_, err = fmt.Fprintf(out, "%s deleted since the backup will be deleted again when the hosts start\n", counted(users, "user"))
	}
	return err
}
