package actor

import (
	"testing"

	"github.com/limpet-games/limpet/rooms/internal/actor/cooldown"
)

func TestCheckingForCooldownsAllocatesNothing(t *testing.T) {
	table := cooldown.NewTable()
	table.Failed(start, cooldown.Action{})
	st := open(t, &script{}, func(c *Config) { c.Cooldowns = table })
	st.joins(st.a, 1)
	m := st.members[1]
	m.identity = newIdentity("", []byte(`{"limpet.client":["here","ann"]}`), "")
	st.beginAction(m.action(inputAction, 1, []byte("panic")))
	st.AddCooldown(table, false)
	move := m.action(requestAction, 2, []byte("move"))
	n := testing.AllocsPerRun(10, func() {
		st.tryAction(move)
		st.endAction()
		st.advanceCooldowns()
	})
	if n > 0 || st.Room.cfg.actions.cooldowns == nil {
		t.Errorf("%v allocations", n)
	}
}
