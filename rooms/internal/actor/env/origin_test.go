package env

import (
	"testing"

	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
)

func TestOrigins(t *testing.T) {
	running, stopped := &checkpoint.Body{}, &checkpoint.Body{Now: 1, Stopped: true}
	journaling := &checkpoint.Body{Now: 1, Live: &checkpoint.Live{}}
	type given struct{ migrates, hasEntries bool }
	entries, migration := given{hasEntries: true}, given{migrates: true}
	for name, tc := range map[string]struct {
		cfg        given
		checkpoint *checkpoint.Body
		want       Origin
	}{
		"first use":                           {given{}, nil, Created},
		"load after unloading":                {given{}, stopped, Reloaded},
		"crash":                               {given{}, running, Rewound},
		"migration":                           {migration, running, Moved},
		"migration of a journaled room":       {migration, journaling, MovedWithJournal},
		"crash of a journaled room":           {entries, journaling, RecoveredFromJournal},
		"likewise, right after a checkpoint":  {given{}, journaling, RecoveredFromJournal},
		"likewise, before any checkpoint":     {entries, nil, CreatedThenJournaled},
		"likewise, soon after a load":         {entries, stopped, ReloadedThenJournaled},
		"likewise, when the journal is added": {entries, running, RewoundThenJournaled},
	} {
		if got := OriginOf(tc.checkpoint, tc.cfg.migrates, tc.cfg.hasEntries); got != tc.want {
			t.Errorf("%s: origin %d, want %d", name, got, tc.want)
		}
	}
}
