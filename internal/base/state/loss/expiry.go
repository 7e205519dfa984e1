package loss

import (
	"cmp"
	"fmt"
	"strings"
)

// Expiry says that a build would keep a room for less time than it is kept now.
type Expiry struct {
	KeepFor string `json:"keep_for"`
	Overdue bool   `json:"overdue,omitempty"` // the room has been idle for that long already
}

// Expiries counts the rooms that have an Expiry, by kind.
type Expiries map[string]KindExpiry

// KindExpiry sums up the expiries of one kind.
type KindExpiry struct {
	kind, keepFor, example string
	rooms, overdue         int
}

// Add counts a room, given as KIND/NAME. e may be nil.
func (all Expiries) Add(room string, e *Expiry) {
	if e == nil {
		return
	}
	kind, _, _ := strings.Cut(room, "/")
	k := all[kind]
	k.kind, k.keepFor, k.example = kind, e.KeepFor, min(cmp.Or(k.example, room), room)
	k.rooms++
	if e.Overdue {
		k.overdue++
	}
	all[kind] = k
}

// String returns a sentence without its subject, which is the build.
func (k KindExpiry) String() string {
	return fmt.Sprintf("would delete stored rooms of kind %s, such as %s, because its KeepFor is only %s: %d that are idle for "+
		"that long already, and %d more once they are", k.kind, k.example, k.keepFor, k.overdue, k.rooms-k.overdue)
}
