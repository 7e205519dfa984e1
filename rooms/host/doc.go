// Package host runs a room host: the process that executes a game's rooms. A game's program passes its kinds to [Main]:
//
//	func main() { host.Main(arena.Kind()) }
//
// Most games need nothing else. Those with HTTP routes, such as a login, also use:
//
//   - [HandleFunc] or [Handle] to add a route, which gateways forward to the hosts
//   - [CallerOf] to identify the player, and [IssueToken] to sign one in
//   - [Lookup] to read from a room, [Call] to change one, and [Backend] for the rest of the backend API
//
// # What Main does
//
// Main parses flags, opens the store, joins the cluster, serves the admin API and handles signals. It also performs
// handovers (restarts in place), runs isolated kinds in child processes, and provides the offline commands rehearse,
// replay and describe. [Command] is Main with explicit arguments and outputs.
//
// # Other names
//
// [New], [Host] and [Config] expose the room runtime without any of that. They and their types remain for existing
// programs, but other modules cannot connect such a host to gateways.
package host
