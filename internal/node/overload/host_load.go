package overload

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/pressure"
)

// HostLoad returns a function that measures the load of a host's CPUs, which is 1 at the limit. The gateways' reports to p
// include the other processes on those CPUs. Without a report, only the host's own use counts. The function must be called
// regularly, by one goroutine.
func HostLoad(read func() pressure.CPU, p *Pacer) func() float64 {
	var own process
	return func() float64 {
		now := time.Now()
		own.read(now, read())
		return max(own.cores/min(own.Procs, own.Cores), p.reportedLoad(now))
	}
}
