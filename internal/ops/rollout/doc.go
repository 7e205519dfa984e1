// Package rollout brings a build to running nodes, and takes it back. The rollout command, serve and the simulation all
// call it. It parses no flags and prints nothing.
//
// [Run] is one procedure: claim, prepare, plan, canary, remaining hosts, gateways, verdict, and a last look at the hosts. [Undo]
// begins and ends in the same way. A [Fleet] supplies what depends on who keeps the builds:
//
//	                     Cluster                   Server
//	builds are kept by   each node                 a Supervisor
//	rooms are rehearsed  by a host                 by the Supervisor
//	a host that is down  rejects the rollout       starts with the new build
//	gateways             restart after the hosts   keep running
//
// These hold for both:
//
//  1. One rollout or rollback runs at a time; see package turn.
//  2. No running host restarts before all hosts have been planned, and would run one build.
//  3. Hosts restart one at a time, and none gets the new build after a halt.
//  4. After a halt the nodes roll back, and only a state version that the good build cannot read prevents that.
//  5. An operator's rollback is rehearsed like any other change of build. Once it has begun, no failure reverses it.
//  6. A call returns nil only if the fleet's hosts that respond run one build.
package rollout
