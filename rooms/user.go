package rooms

import "github.com/limpet-games/limpet/internal/base/userroom"

// UserRoom returns the ID of a user's room of a [Kind.PerUser] kind. It is
// KIND/USER if user is a guest ID, or a valid room name without '~' other than
// "." and "..". For other users, such as "ann@example.com", the name is "user~"
// and the first 32 hexadecimal digits of the user's SHA-256 hash. No player can
// join the room of the user "".
func UserRoom(kind, user string) string { return kind + "/" + userroom.Name(user) }

// UserDeleted is the command that rooms receive when an operator or the backend deletes
// a user. A kind takes part with a route of [OnCommand] for it.
//
// It goes to the user's own rooms just before they are erased; messages that they send
// are still delivered. It also goes to all global rooms; see [Kind.Names]. It may be
// repeated. If the function returns an error, the deletion waits and tries again.
type UserDeleted struct{ User string }

// UserExport is the command that global rooms receive when a user's data is exported. A
// kind takes part with a route of [OnCommand] for it, whose response becomes a part of
// the export unless it is null. It also tells whether an ID is known, so it must change nothing.
type UserExport struct{ User string }
