package copies

import (
	"bytes"
	"slices"

	"github.com/limpet-games/limpet/internal/userroom"
	"github.com/limpet-games/limpet/rooms/internal/codec"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// mentions reports whether a stored room has a user's ID, or the name of the user's rooms, in its own name or its data.
func (d *Reader) mentions(id wire.RoomID, l snapshot.LoadResult, user string) (bool, error) {
	c, err := Open(id.Kind(), l.Data, l.Journal)
	if err != nil {
		return false, err
	}
	words, body, entries := slices.Compact([]string{user, userroom.Name(user)}), c.Body, c.Journal.Entries
	has := func(b []byte) bool {
		return slices.ContainsFunc(words, func(w string) bool { return bytes.Contains(b, []byte(w)) })
	}
	if len(entries) > 0 && (has(body) || slices.ContainsFunc(entries, has)) { // the journal may have removed the user
		if a, err := d.Replay(id, l, nil); err == nil {
			if replayed, _, err := a.Encode(); err == nil {
				body, entries = replayed, nil
			}
		}
	}
	return slices.ContainsFunc(entries, has) || slices.ContainsFunc(words, func(w string) bool {
		return userroom.HasWord(id.Name(), w) || has(body) && holdsWord(codec.Plain(body), w)
	}), nil
}

// holdsWord reports whether decoded CBOR has a word in any of its strings.
func holdsWord(v any, word string) bool {
	switch v := v.(type) {
	case string:
		return userroom.HasWord(v, word)
	case []byte: // may be encoded data, in which a length can look like a letter
		return bytes.Contains(v, []byte(word))
	case []any:
		return slices.ContainsFunc(v, func(x any) bool { return holdsWord(x, word) })
	case map[any]any:
		for key, x := range v {
			if holdsWord(key, word) || holdsWord(x, word) {
				return true
			}
		}
	}
	return false
}
