package rollout

import (
	"fmt"
	"strings"

	"github.com/limpet-games/limpet/internal/ops/api"
)

// Report receives the progress of a procedure, as lines for the operator. Advice names commands as "limpet COMMAND".
type Report func(line string)

func (report Report) linef(format string, args ...any) { report(fmt.Sprintf(format, args...)) }

// Restart reports the plan or the outcome of a node's restart.
func (report Report) Restart(name string, s api.RestartState) {
	if s.Next != nil {
		report.linef("%s runs build %s and would run %s", name, s.Build, s.Next.Build)
		if s.Spare > 0 {
			report.linef("shared memory is too small for about %d rooms, which would be reloaded from the store",
				s.Spare)
		}
		if len(s.Gone) > 0 {
			report.linef("the new build no longer serves: %s", strings.Join(s.Gone, ", "))
		}
		if s.Rehearsal != nil && s.Rehearsal.State == api.RehearsalDue {
			report.linef("that build is first rehearsed on the stored rooms")
		}
		return
	}
	report.linef("%s restarted, build %s", name, s.Build)
	if p := s.Players; p != nil {
		report.linef("%s asked to resume, and none accepted for %.0f ms", counted(p.Resumed, "connection"), p.PauseMS)
	}
	l := s.Last
	if l == nil {
		return
	}
	report.linef("%d rooms in %.0f ms: %d through shared memory (%.1f MiB), %d from the store, %d live elsewhere or ended",
		l.Rooms, l.TotalMS, l.Shared, float64(l.Bytes)/(1<<20), l.Stored, l.Other)
	if l.Error != "" {
		report.linef("shared memory was not used: %s", l.Error)
	}
}

// reportReturn reports a restart with the previous build. What it has lost does not halt a rollback.
func (r *run) reportReturn(name string, s api.RestartState) {
	r.report.Restart(name, s)
	if _, lost := Losses(s); lost != nil {
		r.report.linef("%s: %v", name, lost)
	}
}

// BalanceProgress says how far a rebalancing has come.
func BalanceProgress(a api.BalanceAnswer) string {
	moved, left := 0, 0
	for _, h := range a.Hosts {
		if moved += h.V.Moved; h.V.State == api.BalanceRunning {
			left += h.V.MovesAll
		}
	}
	return fmt.Sprintf("%d rooms migrated, about %d remaining", moved, left)
}

func counted(n int, what string) string {
	if n != 1 {
		what += "s"
	}
	return fmt.Sprintf("%d %s", n, what)
}
