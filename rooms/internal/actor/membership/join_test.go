package membership

import (
	"testing"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

func TestJoinsOfACurrentMember(t *testing.T) {
	const take = peer.SeatExisting | peer.SeatTake
	other := wire.Instance{1}
	moves := Decision{Outcome: Reconnect, Generation: 3, SameClient: true}
	late := Decision{Outcome: Replaced, SameClient: true}
	for name, c := range map[string]struct {
		seat     peer.SeatFlags
		member   Member
		restored bool
		want     Decision
	}{
		"repeated":           {seat: peer.SeatRepeated, member: Member{Elsewhere: true}, want: moves},
		"late first attempt": {member: Member{Elsewhere: true}, want: late},
		"after an input":     {seat: peer.SeatRepeated, member: Member{Played: true}, want: late},
		"after a resume":     {seat: peer.SeatRepeated, member: Member{Proved: 1}, want: late},
		"after another tab":  {seat: peer.SeatRepeated, member: Member{Instance: other}, want: Decision{Outcome: Replaced}},
		"late reclaim":       {seat: take, member: Member{Elsewhere: true}, want: late},
		"reclaim": {
			seat: take, member: Member{Instance: other, Played: true},
			want: Decision{Outcome: Reconnect, Generation: 3, Proved: 2},
		},
		"reclaim after a crash": {
			seat: take, member: Member{Instance: other}, restored: true,
			want: Decision{Outcome: Reconnect, Generation: 3 + LostGenerations, Proved: 2},
		},
	} {
		c.member.Generation = 2
		if got := Decide(&peer.Attach{Generation: 2, Seat: c.seat}, &Facts{Member: &c.member, Restored: c.restored}); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
