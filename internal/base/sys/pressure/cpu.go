package pressure

import (
	"math"
	"runtime"
	"time"
)

// CPU is a reading of a process's CPU time.
type CPU struct {
	Used   time.Duration `json:"used"`             // since it started
	Stolen time.Duration `json:"stolen,omitempty"` // likewise, its share of the machine's steal time
	Queued time.Duration `json:"queued,omitempty"` // likewise, how long its threads have waited in the kernel's run queue
	Procs  float64       `json:"procs"`            // cores that it can use at once
	Pool   string        `json:"pool"`             // the same for all processes that share Cores
	Cores  float64       `json:"cores"`
}

// cpuClock measures this process's CPU utilization.
type cpuClock struct {
	at      time.Time
	used    time.Duration
	average float64 // exponential moving average, in percent
}

// averageOver is the average's time constant: older samples together weigh about a third.
const averageOver = 3650 * time.Millisecond

// sample updates the average. A sample's weight depends on its length, because a process that is short of CPU measures
// late and then early, and is busy throughout the short interval.
func (c *cpuClock) sample(now time.Time, used time.Duration) {
	weight := 1 - math.Exp(-float64(now.Sub(c.at))/float64(averageOver))
	c.average += weight * (c.percent(now, used) - c.average)
}

// percent returns the utilization since the last call, or 0 on the first.
func (c *cpuClock) percent(now time.Time, used time.Duration) float64 {
	spent, over := used-c.used, now.Sub(c.at)*time.Duration(runtime.GOMAXPROCS(0))
	first := c.at.IsZero()
	c.at, c.used = now, used
	if first || over <= 0 {
		return 0
	}
	return min(100, 100*float64(spent)/float64(over))
}
