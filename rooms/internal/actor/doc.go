// Package actor runs one room as a deterministic state machine. Its inputs are
// events with their times; its outputs are calls of the room's handler and
// frames sent to ports. It starts no goroutines, reads no clock and performs no
// I/O, so the same events, times and seed always give the same result.
//
// A [Room] is not safe for concurrent use: its host runs it on one goroutine at
// a time. An event with an earlier time than its predecessor is treated as
// simultaneous with it.
//
// # Events
//
// Every event is a method of Room, and starts with beginEvent. Room handles those
// of members (attach.go, leave.go), inputs (input.go) and ticks (ticks.go) itself,
// and passes the others on to a part (events.go). A journaled room records an
// event before it calls the handler. The handler's messages go to the ports
// immediately, and Flush ends a batch of events.
//
// A room starts empty, from a checkpoint (start.go), from a checkpoint and a
// journal (replay.go), or by live migration from another host (migration.go).
// env.Origin names these ways.
//
// # Packages
//
// The packages below this one never see the Room. Three are its foundation:
//
//   - env has the room's identity, its clock, and the logs to which changes are reported.
//   - member has the members and their output.
//   - call calls the handler, which package game holds, and survives its failures.
//
// Every other feature is a part, which gets those and whatever else it needs by
// name. Package part has a part's duties, and parts.go is the only list of them.
// The host asks its questions of the part that knows the answer (ask.go), and the
// handler reaches the parts through handler_room.go. Package record encodes the
// room in the format of package checkpoint.
package actor
