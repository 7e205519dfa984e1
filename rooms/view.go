package rooms

// Sharer is implemented by handlers that use state sync: the room automatically
// replicates the value that Shared returns to its members' clients. Shared
// returns a pointer to a struct, of the same type on every call.
//
// All exported fields are shared, to any depth: numbers, strings, times,
// structs, pointers, slices and maps. Every member sees all of them, except
// that it sees only its own part of an [Own] or [Near] field. Clients always
// have the state as of the end of a tick or other event, and receive it before
// the messages sent during that event.
//
// Struct tags control how a field is shared, as in `share:"1/32,smooth"`:
//
//	1/32      precision of floats, including those in a vector
//	smooth    clients interpolate the number or vector
//	key       the field identifies the rows of a slice
//	text      a 64-bit integer is sent as a string (JavaScript is exact only to 2^53)
//	textkeys  the same for the keys of a map
//	bytes     a list of a type defined from uint8 is sent as bytes, as a []byte is
//	sparse    nil rows of a keyed slice are null at their index
//	compact   nil rows of a keyed slice or array are skipped
//	marked    only the rows marked with [Changed] or [ChangedAt] are compared
//	every=1s  a top-level field is sent at most that often, regardless of messages
//
// If a value cannot be encoded as declared, members receive an error that names
// its field, and other values are unaffected. docs/reference/state-types.md
// lists all supported types.
//
// The tag share:"-" hides a field. The tags "own", "near", "applied" and
// "connected" make a field behave as an [Own], [Near], [Applied] or
// [Connected], and a type defined from one of these needs its tag. A host refuses
// a kind with a shared field that only looks hidden, such as one tagged json:"-" or
// a named map by MemberID, until a share tag says who sees it. share:"all" shows it
// to all members, but does not cover the fields within it.
//
// To rename a field without breaking stored rooms or open pages, give it its old
// name in a tag such as `json:"Gold,renamed"`.
//
// Shared must be read-only, apart from filling the value that it returns:
// messages and changes to the Room have no effect, and other changes may be
// lost. Shared is also called on a new handler, before Start.
//
// The tag "own" works on any map keyed by MemberID, and "near" on any map whose
// values have At.
type Sharer interface{ Shared() View }

// View is the result type of [Sharer.Shared]. It is a distinct type so that an
// unrelated method named Shared cannot expose state by accident.
type View any

// Own is a field of the shared state in which each member sees only its own
// entry. Members that see the same value, such as a team, can share one
// pointer.
type Own[T any] map[MemberID]T

// Near is a field of the shared state in which each member sees only the
// entries within its area of interest. The handler must implement [Looker].
// An entry is the point that At returns, unless it has an [Extent].
//
// A member sees at most 20,000 entries of a field, and 1.5 MiB of all such fields.
// Beyond that it gets the nearest ones and an error, which also fails a test.
type Near[K comparable, V interface{ At() (x, y float64) }] map[K]V

// Extent is the size of an entry of a [Near] field that covers an area, such as
// a building. The entry declares it with a method, which must be read-only:
//
//	func (h *House) Extent() rooms.Extent { return rooms.Extent{Width: h.W, Height: h.H} }
//
// The entry is then a rectangle with its center at At, and with Width along the
// x axis. A member sees it if any part of it is within reach. Signs are ignored,
// and NaN counts as 0.
type Extent struct{ Width, Height float64 }

// Looker is implemented by handlers whose shared state has a [Near] field. Eye
// returns the center and radius of a member's area of interest. With a reach of
// 0, the member sees no entries. Like Shared, Eye must be read-only.
type Looker interface {
	Eye(m Member) (x, y, reach float64)
}

// Applied is a field of the shared state that supports client-side prediction.
// Clients read from it the number of the member's last input that the state
// includes. It must be in a row that belongs to a member: a row of a map keyed
// by MemberID, of an [Own], or of a slice whose key is a MemberID. The room
// supplies the value; the game does not set it.
type Applied uint64

// Connected is a field of the shared state from which clients read whether a
// row's member is connected, as reported by [Member.Connected]. It is allowed
// in the same places as [Applied]. The room supplies the value; the game does
// not set it.
type Connected bool
