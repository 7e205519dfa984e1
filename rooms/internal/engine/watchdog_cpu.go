package engine

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/pressure"
)

// Room code is not to blame for time in which other processes, a quota or a hypervisor kept its process from running.

// cpuReading is the process's CPU time at one moment.
type cpuReading struct {
	at             time.Time
	used, withheld time.Duration // sums over its threads
}

// readCPU returns the current reading. Where the system does not tell, nothing counts as withheld.
func (c *Config) readCPU() *cpuReading {
	var cpu pressure.CPU
	if c.CPU != nil {
		cpu = c.CPU()
	}
	return &cpuReading{at: time.Now(), used: cpu.Used, withheld: cpu.Queued + cpu.Stolen}
}

// couldRun returns the part of d, which has passed since an earlier reading, in which the process could run.
func (c *cpuReading) couldRun(d time.Duration, earlier *cpuReading) time.Duration {
	withheld := c.withheld - earlier.withheld
	if withheld <= 0 {
		return d
	}
	wanted := c.used - earlier.used + withheld // more than the elapsed time if several threads were busy
	lost := float64(withheld) / float64(max(wanted, c.at.Sub(earlier.at)))
	return time.Duration(float64(d) * (1 - lost))
}
