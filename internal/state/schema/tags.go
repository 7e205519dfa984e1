package schema

import (
	"reflect"
	"slices"
	"strings"
)

// ShareTag is the value of a field's share tag. Its options text and bytes apply to shared state and to JSON alike.
type ShareTag string

// Has reports whether the tag has an option.
func (t ShareTag) Has(option string) bool {
	return slices.Contains(strings.Split(string(t), ","), option)
}

// IsBytes reports whether clients get a slice or array as bytes, and not as a list of numbers. A type that is defined from
// uint8 usually stands for something else, such as a card, unless its field is tagged share:"bytes".
func IsBytes(t reflect.Type, tagged bool) bool {
	return t.Elem() == reflect.TypeFor[byte]() || tagged && t.Elem().Kind() == reflect.Uint8
}
