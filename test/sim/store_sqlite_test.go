package sim

import "testing"

// TestSQLite runs each fault of the disk, and checks that it has an effect.
func TestSQLite(t *testing.T) {
	for _, c := range []struct{ faults, effects []string }{
		{[]string{"full-disk", "torn-writes", "slow-syncs"}, []string{"writes to a full disk", "torn writes", "slow syncs"}},
		{[]string{"power-loss", "backup"}, []string{"disk writes lost with the power", "backups", "remote backups"}},
	} {
		t.Run(c.faults[0], func(t *testing.T) {
			o := run(t, scenario{Seed: 1, Hosts: 2, Workloads: []string{"registers", "deploys"}, Faults: c.faults})
			for _, effect := range append(c.effects, "sqlitestore: a flush frees a file of a log") {
				if !t.Failed() && o.Counts[effect] == 0 {
					t.Errorf("the simulation had no %s", effect)
				}
			}
		})
	}
}
