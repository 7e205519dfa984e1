// Package rollout brings a build to running nodes, and takes it back. The rollout command, serve and the simulation all
// call it. It parses no flags and prints nothing.
//
// [Run] is one loop: prepare, plan, canary, remaining hosts, gateways, verdict. A [Fleet] supplies what depends on who keeps
// the builds:
//
//	                     Cluster                   Server
//	builds are kept by   each node                 a Supervisor
//	rooms are rehearsed  by a host                 by the Supervisor
//	a host that is down  rejects the rollout       starts with the new build
//	gateways             restart after the hosts   keep running
//
// These hold for both:
//
//  1. No running host restarts before all hosts have been planned.
//  2. Hosts restart one at a time, and none gets the new build after a halt.
//  3. After a halt the nodes roll back, and only a state version that the good build cannot read prevents that.
//  4. An operator's rollback is rehearsed like any other change of build. Once it has begun, no failure reverses it.
package rollout
