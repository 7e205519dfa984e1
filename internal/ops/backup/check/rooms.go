package check

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/textfile"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

const (
	roomsPerPage = 128
	maxKeyFile   = 1 << 20
	// callTimeout replaces the store's own, which is too short for a process that gets only spare CPU time.
	callTimeout = 10 * time.Minute
)

// readRooms verifies the checkpoints in a store, and counts its rooms. keyFile has the checkpoint keys, if there are any.
func readRooms(ctx context.Context, dir, keyFile string) (rooms int, err error) {
	opening, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	plain, err := sqlitestore.OpenReadOnly(opening, dir, sqlitestore.Config{})
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, plain.Shut()) }()
	store, err := withKeys(plain, keyFile)
	if err != nil {
		return 0, fmt.Errorf("its --checkpoint-keys-file: %w", err)
	}
	for cursor := ""; ; {
		n, next, err := readPage(ctx, store, cursor)
		rooms, cursor = rooms+n, next
		if err != nil || cursor == "" {
			return rooms, err
		}
	}
}

func withKeys(store snapshot.Store, keyFile string) (snapshot.Store, error) {
	if keyFile == "" {
		return store, nil
	}
	text, err := textfile.Read(keyFile, maxKeyFile)
	if err != nil {
		return nil, err
	}
	keys, err := snapshot.ParseKeyring(string(text), snapshot.SealOptions{AcceptUnsealed: true})
	if err != nil {
		return nil, err
	}
	return snapshot.Sealed(store, keys), nil
}

// readPage skips archived rooms, which may have been set aside because they are unreadable.
func readPage(ctx context.Context, store snapshot.Store, cursor string) (rooms int, next string, err error) {
	listing, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	page, next, err := store.List(listing, cursor, roomsPerPage)
	if err != nil {
		return 0, "", err
	}
	page = slices.DeleteFunc(page, func(e snapshot.Entry) bool { return e.Closed || snapshot.IsAside(e.Claim.Room) })
	for batch := range snapshot.Batches(page) {
		if err := readBatch(ctx, store, batch); err != nil {
			return 0, "", err
		}
	}
	return len(page), next, nil
}

func readBatch(ctx context.Context, store snapshot.Store, batch []snapshot.Entry) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	loaded, err := snapshot.LoadBatch(ctx, store, batch)
	if err != nil {
		return err
	}
	for i, l := range loaded {
		if l.Err == nil && len(l.Data) > 0 {
			_, l.Err = snapshot.ReadHeader(l.Data)
		}
		if l.Err != nil {
			return fmt.Errorf("its room %s is unreadable: %w", batch[i].Claim.Room, l.Err)
		}
	}
	return nil
}
