// Package canary decides whether a host's rooms lag more with a new build than they did before, and than those of other hosts.
//
// A [Meter] on each host produces its vitals. The rollout command feeds them to a [Trial].
package canary
