// Package routing connects a gateway's clients to their rooms. A route is a room that has members on this gateway, and a
// session is one client's membership in it.
//
//   - join*: a Request, from the lookup of its room to the host's response. Package join decides its steps.
//   - session.go, input_batch.go: from a client to its room.
//   - from_host.go, shared_state.go, slow_client.go: from a room to its clients.
//   - hosts.go, failover.go, recover.go, redial.go, roll_call.go: the links to hosts, and rooms that lost theirs.
//   - lag*: the delays that the gateway can see, for the history.
package routing
