package sqlitestore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

const (
	childDir   = "LIMPET_SQLITESTORE_TEST_DIR"
	childRooms = 40
)

func roomName(i int) wire.RoomID { return wire.RoomID("k/r" + strconv.Itoa(i)) }

// child is another process on the same directory. It takes a lease, claims what
// it can get of the rooms, saves each, prints what it won, and then goes on
// saving until it is killed.
func child(dir string) int {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute) // in place of each call's default
	defer cancel()
	s, err := Open(ctx, dir, Config{})
	if err != nil {
		fmt.Println("error", err)
		return 1
	}
	h := snapshot.Holder("child#" + strconv.Itoa(os.Getpid()))
	if err := s.TakeLease(ctx, h, 10*time.Minute); err != nil {
		fmt.Println("error", err)
		return 1
	}
	fmt.Println("holder", h)
	won, err := claimAll(ctx, s, h)
	if err != nil {
		fmt.Println("error", err)
		return 1
	}
	for _, c := range won {
		fmt.Println("won", c.Room, uint64(c.Epoch), uint64(c.Nonce))
	}
	fmt.Println("ready")
	for seq := uint64(1); ; seq++ {
		if err := saveAll(ctx, s, won, seq); err != nil {
			fmt.Println("error", err)
			return 1
		}
		fmt.Println("saved", seq)
	}
}

func claimAll(ctx context.Context, s *Store, h snapshot.Holder) ([]snapshot.Claim, error) {
	var won []snapshot.Claim
	for i := range childRooms { // one call each, so that the processes interleave
		res, err := s.Claim(ctx, []snapshot.ClaimRequest{{
			Room: roomName(i), Holder: h, Nonce: snapshot.Nonce(time.Now().UnixNano()), Mode: wire.ModeJoinOrCreate,
		}})
		if err != nil {
			return nil, err
		}
		if held := (*snapshot.HeldError)(nil); errors.As(res[0].Err, &held) {
			continue
		} else if res[0].Err != nil {
			return nil, res[0].Err
		}
		won = append(won, res[0].Claim)
	}
	return won, nil
}

func saveAll(ctx context.Context, s *Store, claims []snapshot.Claim, seq uint64) error {
	var reqs []snapshot.SaveRequest
	for _, c := range claims {
		reqs = append(reqs, snapshot.SaveRequest{Claim: c, Seq: seq, Data: strconv.AppendUint(nil, seq, 10)})
	}
	errs, err := s.Save(ctx, reqs)
	return errors.Join(append(errs, err)...)
}
