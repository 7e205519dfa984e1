package actor

import (
	"testing"

	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/cooldown"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
)

func TestCheckingForCooldownsAllocatesNothing(t *testing.T) {
	table := cooldown.NewTable()
	table.Failed(start, cooldown.Action{})
	st := open(t, &script{}, func(c *Config) { c.Cooldowns = table })
	st.joins(st.a, 1)
	m := st.members.Get(1)
	m.Identity = member.NewIdentity("", []byte(`{"limpet.client":["here","ann"]}`), "")
	st.calls.BeginAction(call.ActionOf(call.InputAction, m, 1, []byte("panic")))
	st.Calls().AddCooldown(table, false)
	move := call.ActionOf(call.RequestAction, m, 2, []byte("move"))
	n := testing.AllocsPerRun(10, func() {
		st.calls.TryAction(move)
		st.calls.EndAction()
		st.calls.AdvanceCooldowns()
	})
	if n > 0 || !st.calls.HasCooldowns() {
		t.Errorf("%v allocations", n)
	}
}
