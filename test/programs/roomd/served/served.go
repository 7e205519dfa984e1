// Package served lists the kinds of the end-to-end tests' room host.
package served

import (
	"time"

	"github.com/limpet-games/limpet/games/chat"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/test/kinds/faulty"
	"github.com/limpet-games/limpet/test/kinds/hall"
	"github.com/limpet-games/limpet/test/kinds/hourglass"
	"github.com/limpet-games/limpet/test/kinds/ledger"
	"github.com/limpet-games/limpet/test/kinds/match"
	"github.com/limpet-games/limpet/test/kinds/pace"
	"github.com/limpet-games/limpet/test/kinds/tally"
)

// Kinds returns all of them.
func Kinds() []rooms.Kind {
	brief := ledger.Kind("ledger-brief", 100*time.Millisecond)
	brief.EmptyAfter = 100 * time.Millisecond
	slow := ledger.Kind("ledger-slow", time.Second)
	slow.TickRate = 5
	bulk := ledger.BulkKind("bulk")
	steady, journal := ledger.Kind("ledger-steady", time.Second), ledger.JournalKind("ledger-steady-journal")
	steady.Grace, journal.Grace = 10*time.Minute, 10*time.Minute
	return []rooms.Kind{
		steady,
		journal,
		ledger.Kind("ledger", time.Second),
		brief,
		slow,
		bulk,
		ledger.JournalKind("ledger-journal"),
		ledger.DegradingKind("ledger-degrading"),
		ledger.FleetingKind("ledger-none"),
		ledger.Shown(ledger.Kind("shown", time.Second)),
		ledger.Shown(ledger.JournalKind("shown-journal")),
		ledger.Shown(ledger.FleetingKind("shown-none")),
		pace.Kind("pace", rooms.Checkpoint(time.Second)),
		pace.Kind("pace-none", rooms.None()),
		ledger.TableKind("table"),
		tally.Kind(),
		match.Kind("match", rooms.Checkpoint(time.Second)), match.Kind("match-journal", rooms.Journal()),
		hall.Kind(),
		chat.Kind(), // which a backend may speak in
		hourglass.Kind(),
		faulty.Kind("faulty"), faulty.Kind("steady"),
		ledger.IdleKind("idle-a"), ledger.IdleKind("idle-b"), ledger.IdleKind("idle-c"), ledger.IdleKind("idle-d"),
	}
}
