package copies

import (
	"bytes"
	"slices"

	"github.com/limpet-games/limpet/internal/base/userroom"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
	"github.com/limpet-games/limpet/rooms/internal/save/envelope"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// mentions reports whether a stored room has a user's ID, or the name of the user's rooms, in its own name or its data.
func (d *Reader) mentions(id wire.RoomID, l snapshot.LoadResult, user string) (bool, error) {
	c, err := envelope.Open(id.Kind(), l.Data, l.Journal)
	if err != nil {
		return false, err
	}
	words, body, entries := slices.Compact([]string{user, userroom.Name(user)}), c.Body, c.Journal.Entries
	has := func(b []byte) bool {
		return slices.ContainsFunc(words, func(w string) bool { return bytes.Contains(b, []byte(w)) })
	}
	if len(entries) > 0 && (has(body) || slices.ContainsFunc(entries, has)) { // the journal may have removed the user
		if a, err := d.Replay(id, l, nil); err == nil {
			if replayed, _, err := a.Encoder().Encode(); err == nil {
				body, entries = replayed, nil
			}
		}
	}
	return slices.ContainsFunc(entries, has) || slices.ContainsFunc(words, func(w string) bool {
		return userroom.HasWord(id.Name(), w) || has(body) && holdsWord(body, w)
	}), nil
}

// holdsWord reports whether CBOR has a word in any of its strings.
func holdsWord(body []byte, word string) bool {
	wanted := []byte(word)
	for s, isText := range codec.Strings(body) {
		// Other bytes may be encoded data, in which a length can look like a letter.
		if bytes.Contains(s, wanted) && (!isText || userroom.HasWord(string(s), word)) {
			return true
		}
	}
	return false
}
