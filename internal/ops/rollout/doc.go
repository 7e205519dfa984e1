// Package rollout brings a build to running nodes, and takes it back. The rollout command, serve and the simulation all
// call it. It parses no flags and prints nothing.
//
// [Run] is one loop: prepare, plan, canary, remaining hosts, verdict, gateways. A [Fleet] supplies what depends on who keeps
// the builds:
//
//	                     Cluster                   Server
//	builds are kept by   each node                 a Supervisor
//	rooms are rehearsed  by a host                 by the Supervisor
//	a host that is down  rejects the rollout       starts with the new build
//	after a halt         nodes stay as they are    hosts roll back
//	gateways             restart after the hosts   keep running
//
// These hold for both:
//
//  1. No running host restarts before all hosts have been planned.
//  2. Hosts restart one at a time, and none gets the new build after a halt.
//  3. A rollback goes only toward the good build. It does not judge that build, and no failure reverses it.
package rollout
