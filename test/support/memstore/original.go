package memstore

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// KeepOriginal stores data in s as hosts of 0.10.0 stored a room's first original, and returns its name.
func KeepOriginal(ctx context.Context, s snapshot.Store, holder snapshot.Holder, o snapshot.Origin, data []byte) (wire.RoomID, error) {
	as := snapshot.OriginalNames(o.Room)[0]
	origin, err := json.Marshal(o)
	if err != nil {
		return "", err
	}
	claimed, err := s.Claim(ctx, []snapshot.ClaimRequest{{Room: as, Holder: holder, Nonce: 1, Mode: wire.ModeCreate}})
	if err != nil {
		return "", err
	}
	c := claimed[0].Claim
	noted, noteErr := s.Note(ctx, []snapshot.NoteRequest{{Claim: c, Number: 1, Note: append([]byte("LMPA"), origin...)}})
	saved, saveErr := s.Save(ctx, []snapshot.SaveRequest{{Claim: c, Seq: 1, Data: data}})
	return as, errors.Join(claimed[0].Err, noteErr, errors.Join(noted...), saveErr, errors.Join(saved...))
}
