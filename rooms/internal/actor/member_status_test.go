package actor

import (
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/wire"
)

func TestUpdateMemberStatuses(t *testing.T) {
	st := open(t, &script{}, func(c *Config) { c.Kind.Grace = 10 * time.Second })
	detach := func(id wire.MemberID) { st.Detach(st.now, st.a, peer.Who{Member: id, Generation: 1}) }
	var list []member.Status
	for _, c := range []struct {
		name    string
		change  func()
		appends bool
	}{
		{"first joins", func() { st.joins(st.a, 1, 2, 3) }, false},
		{"more joins", func() { st.joins(st.a, 4, 5) }, true},
		{"a join and a disconnect", func() { st.joins(st.a, 6); detach(1); detach(2) }, false},
		{"a resume", func() { st.attach(st.b, 2, 1, peer.WhyResume, wire.Position{Epoch: 5}) }, false},
		{"a leave and two joins", func() { st.sleep(time.Minute); st.joins(st.a, 7, 8) }, false},
	} {
		before, changes := slices.Grow(slices.Clone(list), 10), st.Roster().Changes()
		c.change()
		got := st.Roster().UpdateStatuses(before, changes)
		if want := st.Roster().Statuses(); !slices.Equal(got, want) || !slices.Equal(before, list) {
			t.Fatalf("after %s: got %v, want %v", c.name, got, want)
		}
		if c.appends && &got[0] != &before[0] {
			t.Errorf("after %s: the list was rebuilt", c.name)
		}
		list = got
	}
}
