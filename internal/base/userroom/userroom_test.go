package userroom_test

import (
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/base/userroom"
	"github.com/limpet-games/limpet/internal/ops/guest"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

func TestNamesNeverChange(t *testing.T) {
	visitor, longest := guest.ID("secret"), strings.Repeat("a", wire.MaxRoomNameLen)
	for user, want := range map[string]string{
		"ann": "ann", "Ann_B-2.x": "Ann_B-2.x", visitor: visitor, longest: longest,
		"ann@example.com": "user~71d4f55f72fa128dfb468a1a3901507c", // printf ann@example.com | sha256sum | head -c 32
	} {
		if got := userroom.Name(user); got != want {
			t.Errorf("Name(%q) = %q, want %q", user, got, want)
		}
	}
}

func TestEveryUserHasAValidRoomOfTheirOwn(t *testing.T) {
	users := []string{
		"ann", "Ann", "ann ", "a/b", "a b", "auth0|123", "Zoë", "Zoe\u0308", "a\x00b", "\xff", ".", "..", "{a}", "a~b", "a~aside-1",
		"guest~aside-1", strings.Repeat("a", wire.MaxRoomNameLen+1), strings.Repeat("a", wire.MaxUserLen),
		userroom.Name("a/b"), userroom.Name(""), guest.TemporaryID(wire.Instance{1}),
	}
	for _, user := range users {
		room, err := wire.ParseRoom("profile/" + userroom.Name(user))
		if err != nil || snapshot.IsAside(room) || strings.Trim(room.Name(), ".") == "" {
			t.Errorf("user %q gets the unusable room %q: %v", user, room, err)
		}
		for _, other := range append(users, "") {
			if got := userroom.Owns(room, other); got != (other == user) {
				t.Errorf("Owns(%q, %q) = %v for the room of %q", room, other, got, user)
			}
		}
	}
	if userroom.Owns("profile/"+userroom.Name(""), "") {
		t.Error("an anonymous player owns a room")
	}
}
