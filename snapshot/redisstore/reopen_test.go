//go:build integration

package redisstore

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/snapshot/storetest"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

// interruptedStore loses the response to one of its claims.
type interruptedStore struct {
	snapshot.Store
	claimsLeft int
}

func (s *interruptedStore) Claim(ctx context.Context, reqs []snapshot.ClaimRequest) ([]snapshot.ClaimResult, error) {
	results, err := s.Store.Claim(ctx, reqs)
	s.claimsLeft--
	if s.claimsLeft == 0 {
		return nil, snapshot.ErrUnknown
	}
	return results, err
}

func TestReturningRoomNeverStartsEmpty(t *testing.T) {
	ctx := wait.Context(t)
	url, _ := storetest.StartRedis(t)
	sqlite, err := sqlitestore.Open(ctx, t.TempDir(), sqlitestore.Config{})
	noError(t, err)
	t.Cleanup(func() { noError(t, sqlite.Shut()) })
	unchanged := func(_ snapshot.Origin, _ snapshot.Claim, state []byte, _ *snapshot.Journal) ([]byte, error) {
		return state, nil
	}

	for _, s := range []snapshot.Store{sqlite, dial(t, url)} {
		for i, c := range []struct {
			claims int
			final  bool
		}{{1, true}, {2, true}, {1, false}, {2, false}} {
			room := wire.Room("k", fmt.Sprint(i))
			claim := func(mode wire.Mode, nonce snapshot.Nonce) snapshot.ClaimResult {
				results, err := s.Claim(ctx, []snapshot.ClaimRequest{{Room: room, Holder: "host/1", Mode: mode, Nonce: nonce}})
				noError(t, err)
				return results[0]
			}
			ended := snapshot.LoadResult{Claim: claim(wire.ModeCreate, 1).Claim, Journal: snapshot.Journal{Entries: [][]byte{[]byte("gold")}}}
			errs, err := s.Close(ctx, []snapshot.CloseRequest{{Claim: ended.Claim}})
			noError(t, append(errs, err)...)

			err = snapshot.Reopen(ctx, &interruptedStore{s, c.claims}, ended, c.final, "host/1", 2, unchanged)
			if !errors.Is(err, snapshot.ErrUnknown) {
				t.Fatalf("%T, %+v: the interrupted call returns %v", s, c, err)
			}
			if got := claim(wire.ModeJoinOrCreate, 3); !errors.Is(got.Err, snapshot.ErrMissing) {
				t.Errorf("%T, %+v: meanwhile a host gets %+v", s, c, got)
			}
			noError(t, snapshot.Reopen(ctx, s, ended, c.final, "host/1", 4, unchanged))
			if got := claim(wire.ModeJoin, 5); got.Err != nil || len(got.Journal.Entries) != 1 {
				t.Errorf("%T, %+v: after another call a host gets %+v", s, c, got)
			}
		}
	}
}
