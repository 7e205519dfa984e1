package statesync

import (
	"cmp"
	"reflect"
	"strings"
	"unicode"

	"github.com/limpet-games/limpet/internal/base/state/gotype"
)

// sharedName returns the name by which clients know a field. With the option "renamed" in its json tag, that follows from
// the JSON name, so that one tag keeps the field's old name in the store, in JSON and here. "renamed=Old" gives the old Go
// name of a field whose JSON name is another.
func sharedName(g reflect.StructField) string {
	return nameInClients(cmp.Or(gotype.JSONTagOf(g).Former, g.Name))
}

// nameInClients converts a Go field name to its JavaScript name: PlayerID
// becomes playerId, and VX becomes vx.
func nameInClients(s string) string {
	r := []rune(s)
	var b strings.Builder
	for i := 0; i < len(r); {
		end := i + 1
		for end < len(r) && unicode.IsUpper(r[end]) {
			end++
		}
		plural := end < len(r) && r[end] == 's' && (end+1 == len(r) || unicode.IsUpper(r[end+1]))
		if end < len(r) && end > i+1 && unicode.IsLower(r[end]) && !plural {
			end-- // the last capital starts the next word
		}
		for end < len(r) && !unicode.IsUpper(r[end]) {
			end++
		}
		word := strings.ToLower(string(r[i:end]))
		if b.Len() > 0 {
			w := []rune(word)
			w[0] = unicode.ToUpper(w[0])
			word = string(w)
		}
		b.WriteString(word)
		i = end
	}
	return b.String()
}
