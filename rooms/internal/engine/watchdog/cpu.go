package watchdog

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/pressure"
)

// Room code is not to blame for time in which other processes, a quota or a hypervisor kept its process from running.

// CPUReading is the process's CPU time at one moment.
type CPUReading struct {
	at             time.Time
	used, withheld time.Duration // sums over its threads
}

// ReadCPU returns the current reading. If read is nil, or the system does not tell, nothing counts as withheld.
func ReadCPU(read func() pressure.CPU) *CPUReading {
	var cpu pressure.CPU
	if read != nil {
		cpu = read()
	}
	return &CPUReading{at: time.Now(), used: cpu.Used, withheld: cpu.Queued + cpu.Stolen}
}

// CouldRun returns the part of d, which has passed since an earlier reading, in which the process could run.
func (c *CPUReading) CouldRun(d time.Duration, earlier *CPUReading) time.Duration {
	withheld := c.withheld - earlier.withheld
	if withheld <= 0 {
		return d
	}
	wanted := c.used - earlier.used + withheld // more than the elapsed time if several threads were busy
	lost := float64(withheld) / float64(max(wanted, c.at.Sub(earlier.at)))
	return time.Duration(float64(d) * (1 - lost))
}
