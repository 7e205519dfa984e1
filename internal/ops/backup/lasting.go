package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dustin/go-humanize/english"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/access"
	"github.com/limpet-games/limpet/internal/ops/deletion"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

// HasStore reports whether a directory has a SQLite store.
func HasStore(dir string) bool { return datadir.Dir(dir).Has(sqlitestore.FileName) }

// WithTables opens the SQLite store in dir for the time of a call. Hosts may be using it.
func WithTables(ctx context.Context, dir string, use func(snapshot.Tables) error) error {
	store, err := sqlitestore.Open(ctx, dir, sqlitestore.Config{})
	if err != nil {
		return err
	}
	return errors.Join(use(store), store.Shut())
}

// Notes are what an operator must know about a restore, as sentences.
type Notes []string

// Addf adds a note, unless it is there already.
func (n *Notes) Addf(format string, args ...any) {
	if note := fmt.Sprintf(format, args...); !slices.Contains(*n, note) {
		*n = append(*n, note)
	}
}

// Lasting is what a restore must not take back.
type Lasting struct {
	Deletions []byte // see [deletion.Export]
	Bans      []byte // see [access.Export]
	// MayLift is set if the bans are known to be a later state of the backup's, so that one which they lack was lifted.
	MayLift bool
}

// ReadLasting reads the SQLite store in dir. With an error, it still returns the part that is readable.
func ReadLasting(ctx context.Context, dir string) (Lasting, error) {
	store, err := sqlitestore.OpenReadOnly(ctx, dir, sqlitestore.Config{})
	if err != nil {
		return Lasting{}, err
	}
	l, err := LastingOf(ctx, store)
	return l, errors.Join(err, store.Shut())
}

// LastingOf is like ReadLasting, for a store that is open.
func LastingOf(ctx context.Context, store snapshot.Tables) (Lasting, error) {
	deletions, deletionsErr := deletion.Export(ctx, store)
	bans, bansErr := access.Export(ctx, store)
	return Lasting{Deletions: deletions, Bans: bans}, errors.Join(deletionsErr, bansErr)
}

// LastingIn reads the SQLite store that a restore is about to replace. That may be missing or damaged, which must not
// prevent the restore, so a failure is only noted.
func LastingIn(ctx context.Context, dir string, notes *Notes) Lasting {
	if !HasStore(dir) {
		return Lasting{}
	}
	l, err := ReadLasting(ctx, dir)
	if err != nil {
		notes.Addf("The replaced store cannot say which users were deleted or banned since the backup, so do that again: %v", err)
	}
	return l
}

// AddTo adds l to a restored store, and notes what is new to that.
func (l Lasting) AddTo(ctx context.Context, store snapshot.Tables, notes *Notes) error {
	users, err := deletion.Merge(ctx, store, l.Deletions)
	if err != nil {
		return fmt.Errorf("keep deleted users out of the restored store: %w", err)
	}
	if users > 0 {
		notes.Addf("%s deleted since the backup will be deleted again by the hosts", english.Plural(users, "user", ""))
	}
	changes, err := access.Import(ctx, store, l.Bans, l.MayLift)
	if err != nil {
		return fmt.Errorf("keep the bans in the restored store: %w", err)
	}
	if changes > 0 {
		notes.Addf("Bans and maintenance keep %s made since the backup.", english.Plural(changes, "change", ""))
	}
	return noteAccounts(ctx, store, notes)
}

func noteAccounts(ctx context.Context, store snapshot.Tables, notes *Notes) error {
	hasAccounts, err := access.HasMarks(ctx, store)
	if err != nil {
		return fmt.Errorf("look for accounts in the restored store: %w", err)
	}
	if hasAccounts {
		notes.Addf("Sign-ins, sign-outs and changes of logins since the backup are forgotten. Those players must sign in again. " +
			"Repeat any limpet sign-out that matters.")
	}
	return nil
}
