// Package health diagnoses a cluster: what is wrong with it, and what an operator should do.
//
// Every node runs a [Watcher], which checks that node every second and keeps the result for its report. [Judge] merges
// the reports of all nodes into the verdict that limpet ps and the console show, and adds the problems that only a
// comparison of nodes reveals. Each kind of problem is a [Condition], and [Wakes] says which are worth waking somebody for.
//
// Lag is diagnosed from the cost of each [Room]: a room is at fault if it would also lag with a core of its own, and
// otherwise its host is short of CPU.
package health
