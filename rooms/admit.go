package rooms

import "context"

// Applicant describes a player who asks to join; see [OnAdmit].
type Applicant struct {
	Room    string // KIND/NAME
	User    string // "" if anonymous
	Claims  []byte // as Member.Claims returns them
	Guest   string // as [Guest] returns it
	Address string // as [Address] returns it
	Data    []byte // the join data
	From    string // the room that transfers the player, and that wrote Data; "" if Data comes from the client
	// Spectator is set if the player asks to watch; see [Kind.MaxSpectators].
	Spectator bool

	// Lookup sends msg to the room with the ID to, encoded as for [Send], and
	// waits for the reply. It decodes the reply's JSON into reply, unless reply is
	// nil or the reply is empty; a *[]byte receives it as is. The target handles
	// msg like a message from the applicant's Room, but cannot [Defer] its reply.
	//
	// The errors are those of [Replied], or wrap ctx's: while the target is
	// unreachable, Lookup retries. Unlike Send, it may deliver msg more than once
	// and in any order, and it never creates the room, so use it only to read. It
	// is safe for concurrent use until Admit returns.
	Lookup func(ctx context.Context, to string, msg, reply any) error
}

// Admitted is for kinds that use raw bytes instead of [OnAdmit]. It returns the
// result of [Kind.Admit] for m, which must not be modified. Call it only during
// Join.
func Admitted(m Member) []byte {
	if a, ok := m.(interface{ Admitted() []byte }); ok {
		return a.Admitted()
	}
	return nil
}
