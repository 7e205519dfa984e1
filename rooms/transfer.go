package rooms

import "errors"

// To describes the target room of a [Transfer].
type To struct {
	Kind string
	// An empty Name creates a room with a random name. For a [Kind.PerUser] kind of
	// this program it selects the members' own room, so they must have one user. For
	// one with [Kind.Codes] the new room gets a code, and a Name implies Existing.
	Name string
	// Join returns the value that the target's [OnJoin] function receives for m,
	// such as a team or a character: at most 4 KiB of JSON, or a []byte.
	Join func(m Member) any
	// Labels and Configure apply if the transfer creates the room. Configure is the
	// value for its [OnConfigure] function: at most 16 KiB of JSON, or a []byte.
	Labels    map[string]string
	Configure any
	// Find, with an empty Name, makes [Transfer] look for an open room that has
	// these Labels and seats for all members, as matchmaking does. It creates a
	// room if there is none, or if four have rejected them.
	Find bool
	// Existing, with a Name, makes [Transfer] fail with [ErrNoRoom] instead of
	// creating the room.
	Existing bool
	// Spectators makes the room's spectators follow, as to a rematch, once the
	// transfer has succeeded and [Kind.SpectatorDelay] has passed. The target admits
	// them like any spectator.
	//
	// A disconnected spectator has [Kind.Grace] to return and follow. If the old room
	// closes, its name stays taken for that time.
	Spectators bool
}

// Transfer moves members to another room, for example from a lobby to a match. It
// moves all or none, and can fail without harm: the members stay until the target
// has admitted them all. The handler learns the outcome in [Transferred].
//
// Until then the members are in transit: they remain members, but their inputs
// wait, and they do not leave. Do not change what to.Join has copied for them;
// see [InTransit]. A Kick takes effect only if the transfer fails.
//
// All of them join the target in one event, with the data from to.Join; see
// [LedFrom]. They keep their IDs, and count as disconnected until their clients
// have followed. If the target lacks seats or is locked, none joins. If it rejects
// one member, those before it leave again with the reason [Returned].
//
// The members' claims, guest IDs and addresses reach the target's route for joins.
// If they do not fit into the limit below, an error is logged and they stay behind.
//
// On success, Leave is called here for each member with the reason [Led], and
// inputs that waited are discarded. Despite crashes, exactly one of the two
// rooms keeps the members and their data. The transfer fails if the target
// cannot be started for 30 seconds. Once the target may have admitted the
// members, they wait for as long as it is unreachable. If this room closes
// first, they leave with the reason Led, and a failure ends their memberships.
//
// If Transfer returns an error, nothing has changed. It fails if the target or the
// data is invalid, if there are no members, if one has left or is in transit, if
// more than [MaxLed] would be in transit, and if their data and user names exceed
// 63 KiB together, plus about 16 bytes per member.
//
// A room that the transfer creates admits the members even if it locks itself at
// once, and is deleted if it refuses them. Clients have at least the longer grace
// period of the two kinds to follow. If r closes, its name stays taken until they
// have followed or their seats have expired. An operator's kick of a member in
// transit fails, and must be repeated.
func Transfer(r Room, to To, members ...Member) error {
	if t, ok := r.(interface {
		Transfer(to To, members []Member) error
	}); ok {
		return t.Transfer(to, members)
	}
	return errors.New("this Room does not support transfers")
}

// Transferred is implemented by handlers that receive the outcomes of their
// transfers. TransferDone is called exactly once for each successful call of
// [Transfer], unless the room closes first: after the members' Leave, or, if the
// transfer failed, before their waiting inputs.
//
// Without Transferred, failures are logged.
//
// A request can [Defer] its response until TransferDone, to report a failure. On
// success the client gets "answer_lost" instead, because it is no longer a member.
type Transferred interface {
	TransferDone(r Room, t TransferResult)
}

// TransferResult is the outcome of a [Transfer].
type TransferResult struct {
	Room    string     // the target's ID; with To.Find the last room that was tried, or "" if there was none
	Members []MemberID // as passed to Transfer
	// Err is nil if the members have moved. It is a [*Refusal] if the target's
	// route for joins or settings returned one, [ErrNoRoom], [ErrFull], [ErrLocked],
	// or another error that says why.
	Err error
	// Refused is the member whose join has returned the Refusal, or has kicked
	// it. Otherwise it is 0.
	Refused MemberID
}

// Reasons for which a [Transfer] fails; see [TransferResult].
var (
	// ErrFull means that the target does not have a seat for every member.
	ErrFull = errors.New("the room is full")
	// ErrLocked means that the target is locked.
	ErrLocked = errors.New("the room is locked")
)

// InTransit reports whether m is waiting for the outcome of a [Transfer].
func InTransit(m Member) bool {
	t, ok := m.(interface{ InTransit() bool })
	return ok && t.InTransit()
}

// MaxLed is the maximum number of members in transit from one room. Their data
// is limited to 128 KiB in total.
const MaxLed = 1024

// LedFrom returns the ID (KIND/NAME) of the room that transferred m here. It
// returns "" if the player joined directly, in which case the join data comes
// from the client. Call it only during the join.
func LedFrom(m Member) string {
	if l, ok := m.(interface{ LedFrom() string }); ok {
		return l.LedFrom()
	}
	return ""
}
