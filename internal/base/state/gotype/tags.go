package gotype

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"unicode"
)

// JSONTag is a field's json tag.
type JSONTag struct {
	Skip      bool   // the tag is "-"
	Name      string // "" if the tag gives none
	Embed     bool
	OmitEmpty bool
	OmitZero  bool
	String    bool
	ExactCase bool // case:strict
	Format    bool // package json refuses a struct with this option

	// Former is the Go name that the field had, if it has Limpet's option "renamed". It is the option's value, or else the
	// JSON name.
	Former string
}

// JSONTagOf parses a field's json tag. Like package json, it ignores what is malformed.
func JSONTagOf(f reflect.StructField) (tag JSONTag) {
	text := f.Tag.Get("json")
	if text == "-" {
		return JSONTag{Skip: true}
	}
	name, options, _ := strings.Cut(text, ",")
	if strings.ContainsAny(name, "\\'\"`") {
		name, _ = cutWord(name)
	}
	tag.Name = string([]rune(name)) // valid UTF-8
	ignoresCase := false
	for option := range strings.SplitSeq(options, ",") {
		switch word, rest := cutWord(option); word {
		case "embed":
			tag.Embed = true
		case "omitempty":
			tag.OmitEmpty = true
		case "omitzero":
			tag.OmitZero = true
		case "string":
			tag.String = true
		case "case":
			tag.ExactCase, ignoresCase = tag.ExactCase || rest == ":strict", ignoresCase || rest == ":ignore"
		case "format":
			tag.Format = len(rest) > 1 && rest[0] == ':'
		case "renamed":
			tag.Former = cmp.Or(strings.TrimPrefix(rest, "="), tag.Name, f.Name)
		}
	}
	tag.ExactCase = tag.ExactCase && !ignoresCase
	return tag
}

// cutWord splits s after the identifier that it begins with, if any.
func cutWord(s string) (word, rest string) {
	for i, r := range s {
		if r != '_' && !unicode.IsLetter(r) && (i == 0 || !unicode.IsNumber(r)) {
			return s[:i], s[i:]
		}
	}
	return s, ""
}

// SavedTag is the tag that says how a field is saved: its cbor tag, or else its json tag. Stored data depends on how it is
// read, so that follows github.com/fxamacker/cbor, and never a new option of package json.
type SavedTag struct {
	Skip     bool // the field may be lost
	NotJSON  bool // its only tag is json:"-", which does not keep it from being saved
	Given    bool // there is such a tag
	Name     string
	Omit     bool // its zero value may be omitted
	Numbered bool // Name is a number
	Array    bool // on the field _: the struct is saved as an array
}

// SavedTagOf parses a field's tags.
func SavedTagOf(f reflect.StructField) SavedTag {
	own := f.Tag.Get("cbor")
	text := cmp.Or(own, f.Tag.Get("json"))
	if text == "-" {
		return SavedTag{Skip: own != "", NotJSON: own == ""}
	}
	words := strings.Split(text, ",")
	has := func(option string) bool { return slices.Contains(words[1:], option) }
	return SavedTag{
		Given: text != "", Name: words[0], Omit: has("omitempty") || has("omitzero"), Numbered: has("keyasint"),
		Array: own != "" && (has("toarray") || has("toindefarray")),
	}
}

// ShareTag is the value of a field's share tag. Its options text and bytes apply to shared state and to JSON alike.
type ShareTag string

// ShareTagOf returns a field's share tag.
func ShareTagOf(f reflect.StructField) ShareTag { return ShareTag(f.Tag.Get("share")) }

// Has reports whether the tag has an option.
func (t ShareTag) Has(option string) bool {
	for o := range strings.SplitSeq(string(t), ",") {
		if o == option {
			return true
		}
	}
	return false
}
