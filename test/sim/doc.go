// Package sim runs a whole cluster in virtual time (testing/synctest): room hosts and gateways with their production
// wiring, Go clients, a backend and an operator, on a network and a store in memory. Faults are injected while workloads
// play, and each workload checks the guarantees that it relies on.
//
// A seed picks the cluster, the workloads and the faults. It does not fix the order of goroutines, so a failure may
// need several runs of its seed to show again.
//
//	go test ./test/sim                                             # fixed seeds
//	LIMPET_SIM_HOURS=1 LIMPET_SIM_SEED=random go test ./test/sim   # an hour of new seeds, on all cores
//	LIMPET_SIM_SEED=42 LIMPET_SIM_LOG=/tmp/sim go test ./test/sim  # one seed, and its whole history as a file there
//
// LIMPET_SIM_WORKLOADS and LIMPET_SIM_FAULTS take names separated by commas, in place of the seed's choice.
// docs/simulation.md lists them.
package sim
