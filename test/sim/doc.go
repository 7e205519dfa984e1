// Package sim runs a whole cluster in virtual time (testing/synctest): room hosts and gateways with their production
// wiring, Go clients, a backend and an operator, on a network and a store in memory. Faults are injected while workloads
// play, and each workload checks the guarantees that it relies on.
//
// A seed picks the cluster, the workloads and the faults. Under test/simulate it also picks the order of goroutines, and
// the run replays exactly. test/sim/README.md lists commands, workloads and faults.
package sim
