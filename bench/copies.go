//go:build linux

package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/wire"
)

// copyName returns the name of a room's copy. A copy's state has it in place of copyName(0).
func copyName(n int) string { return fmt.Sprintf("player%07d", n) }

// copyRoom stores copies of a stored room, as if their players had left. Unless due is zero, each gets a reminder.
func (r *runner) copyRoom(ctx context.Context, store *sqlitestore.Store, model wire.RoomID, kind string, count int, due time.Time) error {
	saved, err := store.Load(ctx, []wire.RoomID{model})
	if err != nil {
		return err
	}
	_, state, err := snapshot.Decode(saved[0].Data, model.Kind(), 0)
	const batch = 500
	for from := 0; from < count && err == nil; from += batch {
		r.progress.line("storing room %d of %d", from, count)
		var claims []snapshot.ClaimRequest
		for n := from; n < min(from+batch, count); n++ {
			claims = append(claims, snapshot.ClaimRequest{Room: wire.Room(kind, copyName(n)), Holder: "nobody/nobody", Nonce: 1, Mode: wire.ModeCreate})
		}
		err = storeCopies(ctx, store, claims, state, due)
	}
	return err
}

func storeCopies(ctx context.Context, store *sqlitestore.Store, claims []snapshot.ClaimRequest, state []byte, due time.Time) error {
	claimed, err := store.Claim(ctx, claims)
	var saves []snapshot.SaveRequest
	var reminders []snapshot.Reminder
	for _, got := range claimed {
		c := got.Claim
		data, failed := snapshot.Encode(snapshot.Header{Kind: c.Room.Kind(), Incarnation: c.Incarnation, Epoch: c.Epoch, Seq: 1},
			bytes.Replace(state, []byte(copyName(0)), []byte(c.Room.Name()), 1))
		saves, err = append(saves, snapshot.SaveRequest{Claim: c, Seq: 1, Data: data}), cmp.Or(err, got.Err, failed)
		reminders = append(reminders, snapshot.Reminder{Room: c.Room, Incarnation: c.Incarnation, Version: 2*uint64(c.Epoch) + 1, At: due})
	}
	if err == nil && !due.IsZero() {
		err = store.Remind(ctx, reminders)
	}
	if err != nil {
		return err
	}
	errs, err := store.Save(ctx, saves)
	return cmp.Or(append(errs, err)...)
}
