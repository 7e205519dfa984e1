package daemon

import (
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// A collection takes about 2 ms per MiB of live heap, which a busy core takes from its players. So a process that collects often
// spends some memory on collecting less often, as long as its heap is small. The runtime's memory limit still applies.
const (
	collectEvery = 30 * time.Second
	minPacedHeap = 16 << 20 // live bytes below which a collection is too short to matter
	maxGarbage   = 64 << 20
)

// gcPacer sets the garbage collector's target.
type gcPacer struct {
	garbage uint64 // limit in bytes; 0 if the user has set GOGC
	percent int
}

func newGCPacer() gcPacer {
	p := gcPacer{garbage: maxGarbage, percent: 100}
	if machine := MachineMemory(); os.Getenv("GOGC") != "" {
		p.garbage = 0
	} else if machine > 0 {
		p.garbage = min(p.garbage, uint64(machine)/8)
	}
	return p
}

// update is called with two samples that are idleCheckInterval apart. It leaves a percentage that other code has set, such as
// the game or a handover.
func (p *gcPacer) update(last, now heap) {
	if percent := p.target(last, now); percent != p.percent && gcPercent() == p.percent {
		p.percent = percent
		debug.SetGCPercent(percent)
	}
}

func gcPercent() int {
	s := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(s)
	return int(s[0].Value.Uint64())
}

// target returns the percentage for GOGC. It falls only after a collection, because that would start the next one.
func (p *gcPacer) target(last, now heap) int {
	if now.live < minPacedHeap {
		return 100
	}
	garbage := min((now.allocated-last.allocated)*uint64(collectEvery/idleCheckInterval), p.garbage)
	percent := max(100, int(garbage/now.live)*100)
	if now.cycles == last.cycles {
		return max(percent, p.percent)
	}
	return percent
}
