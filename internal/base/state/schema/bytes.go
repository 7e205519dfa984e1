package schema

import "reflect"

// IsBytes reports whether clients get a slice or array as bytes, and not as a list of numbers. A type that is defined from
// uint8 usually stands for something else, such as a card, unless its field is tagged share:"bytes".
func IsBytes(t reflect.Type, tagged bool) bool {
	return t.Elem() == reflect.TypeFor[byte]() || tagged && t.Elem().Kind() == reflect.Uint8
}
