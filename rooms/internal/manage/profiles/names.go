package profiles

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/internal/base/userroom"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

// Limits of what is searched in one room.
const (
	maxNames     = 4
	maxNameBytes = 256
	maxDepth     = 4 // of nested structs
)

// nameFields are the fields that hold a display name, the most likely first.
var nameFields = []string{"displayname", "nickname", "nick", "playername", "name", "username", "screenname", "gamertag", "handle", "alias"}

// nameField is a string in a state that may be its user's display name.
type nameField struct {
	value    string
	word     int  // the index in nameFields, or its length for any other field that ends in "name"
	depth    int  // of its struct
	besideID bool // its struct has the user's ID too
}

// compare puts the field first that is more likely the user's own name, and not that of a pet or a guild.
func (f nameField) compare(other nameField) int {
	return cmp.Or(
		trueFirst(f.word < len(nameFields), other.word < len(nameFields)), cmp.Compare(f.depth, other.depth),
		trueFirst(f.besideID, other.besideID), cmp.Compare(f.word, other.word), cmp.Compare(f.value, other.value))
}

func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// identity is what a room says about its user.
type identity struct {
	room   wire.RoomID
	user   string      // "" if it is unknown
	fields []nameField // the display name first
}

// identify finds the user's ID and names in a state, which may be nil. kindOf describes the state's type.
func identify(room wire.RoomID, state any, kindOf func(document.Path) document.Kind) identity {
	id := identity{room: room}
	if userroom.Owns(room, room.Name()) {
		id.user = room.Name()
	}
	if room.Kind() == userroom.AccountKind {
		id.addLogins(state)
	} else {
		id.visit(nil, state, kindOf)
	}
	slices.SortFunc(id.fields, nameField.compare)
	id.fields = id.fields[:min(len(id.fields), maxNames)]
	return id
}

// addLogins reads the names of the logins in the state of an account's room.
func (id *identity) addLogins(state any) {
	field := func(value any, name string) any {
		object, _ := value.(map[string]any)
		return object[name]
	}
	logins, _ := field(field(state, "Account"), "Logins").([]any)
	for _, login := range logins {
		if name, _ := field(login, "name").(string); name != "" {
			id.fields = append(id.fields, nameField{value: name})
		}
	}
}

// visit reads a struct and the structs in it. It skips maps and lists, whose names are those of friends or items.
func (id *identity) visit(at document.Path, value any, kindOf func(document.Path) document.Kind) {
	object, _ := value.(map[string]any)
	if object == nil || len(at) == maxDepth {
		return
	}
	const noField = "?" // only a map can have this key
	if len(at) > 0 && kindOf(append(at, noField)) != document.Missing {
		return
	}
	hasID := false
	for _, v := range object {
		if text, _ := v.(string); id.isUser(text) {
			id.user, hasID = text, true
		}
	}
	for key, v := range object {
		text, _ := v.(string)
		if text == "" {
			id.visit(append(at, key), v, kindOf)
		} else if word, ok := nameWord(key); ok {
			id.fields = append(id.fields, nameField{wire.Clip(text, maxNameBytes), word, len(at), hasID})
		}
	}
}

func (id *identity) isUser(text string) bool {
	if id.user != "" {
		return text == id.user
	}
	return len(text) <= wire.MaxUserLen && userroom.Owns(id.room, text)
}

// nameWord returns nameField.word for a field that holds a name.
func nameWord(field string) (int, bool) {
	field = strings.ToLower(strings.ReplaceAll(field, "_", ""))
	if i := slices.Index(nameFields, field); i >= 0 {
		return i, true
	}
	return len(nameFields), strings.HasSuffix(field, "name")
}

func (id *identity) name() string {
	if len(id.fields) == 0 {
		return ""
	}
	return id.fields[0].value
}

// terms returns the folded texts by which the room is found, separated by newlines. It omits an ID that equals the room's
// name, which is searched too.
func (id *identity) terms() []byte {
	var all []string
	if user := fold(cmp.Or(id.user, id.room.Name())); user != id.room.Name() {
		all = append(all, user)
	}
	for _, f := range id.fields {
		all = append(all, wire.Clip(fold(f.value), maxNameBytes))
	}
	return []byte(strings.Join(all, "\n"))
}

// fold removes the differences that an operator cannot be expected to type: letter case, accents, width, spacing and
// invisible characters. The result has no newline.
func fold(text string) string {
	text = strings.Map(func(r rune) rune {
		isAccent := 0x300 <= r && r <= 0x36f
		if isAccent || unicode.Is(unicode.Cf, r) {
			return -1
		}
		return unicode.ToLower(unicode.ToUpper(r)) // some letters have two lower cases
	}, norm.NFKD.String(text))
	return strings.ReplaceAll(strings.Join(strings.Fields(text), " "), "ß", "ss")
}

// match compares folded text with a room. All rooms match the empty text equally.
func match(e entry, text []byte) api.Match {
	kind, name, _ := bytes.Cut(e.room, []byte("/"))
	isAccount := string(kind) == userroom.AccountKind // only its logins match, or a user would be listed twice
	if len(text) == 0 && isAccount {
		return api.MatchNone
	}
	if len(text) == 0 {
		return api.MatchPart
	}
	best := matchTerm(name, text)
	isRandom := bytes.IndexByte(name, '~') >= 0
	if isAccount || (isRandom && len(text) < minRandomPart) {
		best = api.MatchNone
	}
	for term := range bytes.SplitSeq(e.terms, []byte("\n")) {
		best = max(best, matchTerm(term, text))
	}
	return best
}

// minRandomPart is the length below which a text occurs in the IDs of many guests by chance.
const minRandomPart = 6

func matchTerm(term, text []byte) api.Match {
	switch at := bytes.Index(term, text); {
	case at < 0:
		return api.MatchNone
	case at > 0:
		return api.MatchPart
	case len(term) > len(text):
		return api.MatchStart
	}
	return api.MatchWhole
}
