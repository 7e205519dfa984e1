package actor

import (
	"strings"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/gamedata"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
)

// Losses names the data in a checkpoint that a build has no place for, as in
// rooms.Kind.Obsolete.
type Losses []string

// String lists the names.
func (l Losses) String() string { return strings.Join(l, ", ") }

// add adds the names that the kind does not declare obsolete. l may be nil.
func (l *Losses) add(k *rooms.Kind, names ...string) {
	if l == nil {
		return
	}
	for _, name := range names {
		(*gamedata.Loss)(l).Add(name, k.Obsolete)
	}
}

// restoreGame loads the handler's state, and reports to Config.Lost what the
// game's code has stored and this build cannot use.
func (r *Room) restoreGame(s *saved) error {
	k := r.cfg.Kind
	lost := func(name string) { r.from.Lost.add(k, name) }
	neverSaved := k.Durability == rooms.None() && (!r.origin.migrated() || r.from.WasStored)
	if (r.game.state == nil || neverSaved) && codec.HasData(s.State) {
		lost(stateName)
	}
	if len(s.Alarms) > 0 && (neverSaved || !is[rooms.Timed](r.game.handler)) {
		lost("alarms")
	}
	if s.Tasks != nil {
		for _, t := range s.Tasks.Waiting {
			if neverSaved || k.Tasks[t.Name] == nil {
				lost("task " + t.Name)
			}
		}
	}
	if neverSaved {
		for data := range unresolved(s.Messages) {
			lost(strings.TrimSpace("message " + clip(route.Name(data))))
		}
	}
	if r.from.Offline {
		r.cfg.foundAliases = s.Aliases
	}
	state, version, missed := s.stateFor(k.StateVersion, r.from.StateVersion)
	unread, err := r.game.upgradeState(k, state, version)
	r.from.Lost.add(k, append(missed, unread...)...)
	return err
}
