//go:build integration

package redisstore

import (
	"errors"
	"fmt"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

func TestGuardedClaimsRunInGroups(t *testing.T) {
	ctx, s := wait.Context(t), dialed(t, shared.URL())
	beat, err := s.Beat(ctx, "n#2", 5)
	if err != nil {
		t.Fatal(err)
	}
	const rooms = 2*claimGroupSize + 3
	var before []snapshot.Claim
	var reqs []snapshot.ClaimRequest
	for i := range rooms {
		c := made(t, s, wire.RoomID(fmt.Sprint("k/", i)), 7)
		if err := saved(t, s, c, 1, []byte(c.Room)); err != nil {
			t.Fatal(err)
		}
		before = append(before, c)
		reqs = append(reqs, snapshot.ClaimRequest{Room: c.Room, Holder: "n#2/1", Nonce: 8, Mode: wire.ModeJoin,
			Guard: snapshot.Guard{Process: "n#2", Beat: 5, Server: beat.Server}})
	}
	const otherServer, laterBeat, missing, damaged = 1, 2, 3, claimGroupSize + 1
	reqs[otherServer].Guard.Server = "another"
	reqs[laterBeat].Guard.Beat++
	reqs[missing].Room, reqs[missing].Floor = "k/none", 0
	if err := s.client.Set(ctx, s.roomKey(reqs[damaged].Room), "not a hash", 0).Err(); err != nil {
		t.Fatal(err)
	}
	check := func(reqs []snapshot.ClaimRequest) {
		t.Helper()
		got, err := s.Claim(ctx, reqs)
		if err != nil {
			t.Fatal(err)
		}
		for i, r := range got {
			want := map[int]error{otherServer: snapshot.ErrUnknown, laterBeat: snapshot.ErrUnknown, missing: snapshot.ErrNoRoom,
				damaged: snapshot.ErrUnknown}[i]
			if !errors.Is(r.Err, want) || want == nil && (string(r.Data) != string(reqs[i].Room) || r.Claim.Epoch <= before[i].Epoch) {
				t.Errorf("%s: got %+v, want error %v", reqs[i].Room, r, want)
			}
		}
	}
	check(reqs)

	scripts := 0
	s.client.AddHook(refusing(func(redis.Cmder) error { scripts++; return nil }))
	if check(reqs[:claimGroupSize]); scripts != 1 {
		t.Errorf("%d commands for %d claims, want 1", scripts, claimGroupSize)
	}
}
