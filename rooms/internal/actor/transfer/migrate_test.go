package transfer

import (
	"errors"
	"testing"

	"github.com/limpet-games/limpet/rooms/internal/actor/membership"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// savedWithoutEpochs is the part of Saved that concerns past members, as 0.10.0 declares it.
type savedWithoutEpochs struct {
	Incoming struct {
		Past struct {
			Recent []struct {
				_      struct{} `cbor:",toarray"`
				ID     uint64
				Gen    uint32
				NoShow bool
			} `cbor:"1,keyasint,omitempty"`
			Floor     uint32 `cbor:"2,keyasint,omitempty"`
			NextFloor uint32 `cbor:"3,keyasint,omitempty"`
		} `cbor:"1,keyasint"`
	} `cbor:"27,keyasint,omitempty"`
}

func TestPastMembersSurviveARollback(t *testing.T) {
	const members = 3 * PastBlock
	before := newZone("a")
	before.epoch = 5
	before.in.Activate()
	for id := wire.MemberID(1); id < members; id++ {
		before.in.Remember(id, 5)
	}
	before.in.RememberTransfer(members, 300, 40)

	a, old, s := newZone("a"), new(savedWithoutEpochs), new(Saved)
	if err := errors.Join(
		codec.Decoding.Unmarshal(mustEncode(Save(&before.out, &before.in)), old),
		codec.Decoding.Unmarshal(mustEncode(old), s),
		s.Restore(a.now, &a.out, &a.in, nil, commit.Promise{}),
	); err != nil {
		t.Fatal(err)
	}
	a.epoch = 9
	a.in.Remember(members+1, 30)
	if a.resume(1, 4, 5+membership.Slack) != membership.Stale {
		t.Error("the token of a forgotten member is valid")
	}
	if f := Facts(&a.out, &a.in, members); !f.Past || f.LeftIn != 0 {
		t.Errorf("a member that left in an unknown epoch has %+v", f)
	}
	if n := a.in.LeastStay(members); n <= 300 || a.in.past.arrived(Member{ID: members, Stay: 41}) {
		t.Errorf("a member that reconnected in transit cannot return, or returns with stay %d", n)
	}
}
