package copies

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/save/envelope"
	"github.com/limpet-games/limpet/snapshot"
)

// seatOf returns the ID of a user's member in a stored room of a kind, in decimal, or "".
func seatOf(kind string, l snapshot.LoadResult, user string) (string, error) {
	c, err := envelope.Open(kind, l.Data, l.Journal)
	if err != nil {
		return "", err
	}
	if len(c.Journal.Entries) == 0 && !bytes.Contains(c.Body, []byte(user)) { // as in most rooms, which then need no decoding
		return "", nil
	}
	content, err := actor.InspectCheckpoint(c.Body, c.Journal.Entries...)
	if err != nil {
		return "", err
	}
	i := slices.IndexFunc(content.Members, func(m actor.SavedMember) bool { return m.User == user })
	if i < 0 {
		return "", nil
	}
	return strconv.FormatUint(uint64(content.Members[i].ID), 10), nil
}
