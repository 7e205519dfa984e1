// Package fault defines fault injection points: the places where a crash is most likely to lose data or repeat an
// effect. In builds with the tag faults, a file names the point at which the process kills itself. In other builds,
// Point does nothing unless the simulation has installed a Hook.
package fault

// Where is the scenario in which a process reaches a point.
type Where string

// The scenarios.
const (
	Play   Where = "play"   // normal play
	Join   Where = "join"   // a player joins a room that is not in memory
	Resume Where = "resume" // a player reconnects
	Move   Where = "move"   // rooms migrate away from the host
	Arrive Where = "arrive" // rooms migrate to the host
	Take   Where = "take"   // the host takes over the rooms of a crashed host
	Fail   Where = "fail"   // a room's code fails
	Wake   Where = "wake"   // the host was paused until its lease expired
	Empty  Where = "empty"  // an empty room is unloaded
	Pass   Where = "pass"   // a gateway handover
	Adopt  Where = "adopt"  // a host handover
)

// Points lists all points.
var Points = map[string]Where{
	"save.before-encode": Play, "save.encoded": Play,
	"save.before-store": Play, "save.stored": Play,
	"save.before-ack": Play, "save.acked": Play,
	"journal.before-append": Play, "journal.appended": Play, "journal.heard": Play,
	"output.before-send": Play, "output.sent": Play,
	"input.before": Play, "input.applied": Play,
	"lease.before-renew": Play, "lease.renewed": Play,
	"beat.before": Play, "beat.counted": Play,

	"attach.before": Resume, "attach.done": Resume, "detach.done": Resume,

	"claim.before": Join, "claim.granted": Join, "restore.loaded": Join, "restore.entered": Join,
	"takeover.granted": Take, "takeover.loaded": Take,

	"move.packed": Move, "move.sent": Move, "move.handed-off": Move, "move.begun": Move,
	"arrive.prepared": Arrive, "arrive.before-begin": Arrive, "arrive.begun": Arrive,

	"fail.before-note": Fail, "fail.noted": Fail,
	"hold.before": Wake, "hold.done": Wake,
	"park.before-save": Empty, "park.saved": Empty,

	"handover.announced": Adopt, "handover.written": Adopt, "handover.committed": Adopt,
	"adopt.found": Adopt, "adopt.taken": Adopt, "adopt.claimed": Adopt, "adopt.resumed": Adopt,

	"pass.begun": Pass, "pass.halted": Pass, "pass.inherited": Pass,
}
