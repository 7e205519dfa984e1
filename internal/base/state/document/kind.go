package document

// Kind is what a field's Go type says about its values. JSON does not: a time, a large integer and a name are all strings.
type Kind uint8

// The kinds.
const (
	Missing Kind = iota // the type has no such field
	Mixed               // an interface, a type with its own marshaler, or fields of several kinds
	Bool
	Number
	Duration
	Time
	Text
	Container // a struct, a map or a list
)
