package peer

import (
	"reflect"
	"testing"

	"github.com/limpet-games/limpet/wire"
)

func TestSeatFlagsRoundTrip(t *testing.T) {
	const whyAt = 32
	for flags := range 2 * SeatFounder {
		want := Attach{Member: 7, Room: "duel/reef", Data: []byte("x"), Seat: flags}
		body := want.Append(nil)
		if got, err := DecodeAttach(body); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v and %v, want %+v", got, err, want)
		}
		if olderHostAdmits := Why(body[whyAt]) == WhyJoin; olderHostAdmits == flags.Has(SeatExisting) {
			t.Errorf("flags %b are sent with why %d", flags, body[whyAt])
		}
	}
}

func TestHeldSeatFollowsTheReason(t *testing.T) {
	body := wire.AppendStr8(AppendRefused(nil, Who{}, wire.Refuse(wire.CodeBusy, "text")), "reason")
	if _, err := DecodeHeldSeat(body); err == nil {
		t.Error("decoded a member from a refusal without one")
	}
	if m, err := DecodeHeldSeat(AppendHeldSeat(body, 9)); m != 9 || err != nil {
		t.Errorf("got %d and %v, want 9", m, err)
	}
}

func TestDigestIgnoresTheOrderOfKeys(t *testing.T) {
	const join = `{"class":"mage","bag":{"a":1,"b":[1,2]}}`
	for other, same := range map[string]bool{
		`{"bag":{"b":[1,2],"a":1},"class":"mage"}`:   true,
		`{"class":"mage","bag":{"a":1,"b":[2,1]}}`:   false,
		`{"class":"knight","bag":{"a":1,"b":[1,2]}}`: false,
		`{"class":"mage",`:                           false,
	} {
		if got := DigestOf([]byte(other)) == DigestOf([]byte(join)); got != same {
			t.Errorf("%s is the same join: %t, want %t", other, got, same)
		}
	}
}
