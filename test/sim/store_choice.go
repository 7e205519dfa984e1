package sim

import (
	"fmt"
	"slices"
)

// The stores that run in virtual time.
const (
	memoryStore = "memory"
	sqliteStore = "sqlite"
)

// pickStore gives every third seed SQLite, unless the scenario names a store, or a fault that only one store has.
func (sc scenario) pickStore() string {
	named := func(f faultKind) bool { return slices.Contains(sc.Faults, f.name) }
	switch {
	case sc.Store != "":
		return sc.Store
	case slices.ContainsFunc(diskFaults, named):
		return sqliteStore
	case slices.ContainsFunc(faultKinds, func(f faultKind) bool { return named(f) && isRollback(f) }):
		return memoryStore
	case sc.Seed%3 == 2:
		return sqliteStore
	}
	return memoryStore
}

func isRollback(f faultKind) bool { return f.class == losesWrites }

// faultsOf returns the faults that can occur with a store. SQLite has no replica to roll back to.
func faultsOf(store string) []faultKind {
	switch store {
	case memoryStore:
		return faultKinds
	case sqliteStore:
		return slices.DeleteFunc(slices.Concat(faultKinds, diskFaults), isRollback)
	}
	panic(fmt.Sprintf("no store is named %q: want %q or %q", store, memoryStore, sqliteStore))
}

// favorDiskFaults adds one fault of the disk for every five faults, so that they are not rare among the many others.
func favorDiskFaults(r random, faults []faultKind) []faultKind {
	for range 1 + len(faults)/5 {
		faults = append(faults, pick(r, diskFaults))
	}
	return faults
}
