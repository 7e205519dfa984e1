package rooms

import "errors"

// To says where Lead takes members.
type To struct {
	Kind string
	Name string // "" for a new room
	// Data returns what the other room's Join gets for a member, at most 4 KiB: a team, a character. nil gives nothing.
	Data func(m Member) []byte
	// Labels and Settings are for a room that is made: its Configurer gets the settings, at most 16 KiB.
	Labels   map[string]string
	Settings []byte
}

// Lead takes members on to another room, such as from a lobby to a match, and returns its name. The room is made if
// there is none. Clients follow by themselves.
//
// The members leave this room at once, and Leave is called for each with the reason Led. The other room keeps a place
// for each until it comes, for as long as the longer Grace of both kinds: also for one that has no connection now.
// There they keep their IDs, and Join is called with data from here, which no player can forge: see LedFrom. A player
// whom the other room does not take is told why, as after a Kick.
//
// A member is never in two rooms, and Join gets the data of its latest transfer, whatever crashes or is delayed: while
// the other room can't be reached, the member waits. A room that is made by this call admits the members even if it locks
// itself in Start. A Request that calls Lead for its sender is still answered.
//
// An error means that nothing has happened: none of them is a member, the room or the data can't be, or more than MaxLed
// are on their way.
func Lead(r Room, to To, members ...Member) (name string, err error) {
	if l, ok := r.(interface {
		Lead(to To, members []Member) (string, error)
	}); ok {
		return l.Lead(to, members)
	}
	return "", errors.New("this Room can't lead members on")
}

// MaxLed is how many members can be on their way from a room to others at a time. The data for them has at most 128 KiB
// in all.
const MaxLed = 1024

// LedFrom returns the id KIND/NAME of the room that has led m here, or "" if m came by itself and its data is the
// player's. It tells so during Join.
func LedFrom(m Member) string {
	if l, ok := m.(interface{ LedFrom() string }); ok {
		return l.LedFrom()
	}
	return ""
}
