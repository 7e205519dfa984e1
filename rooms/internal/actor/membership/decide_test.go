package membership

import (
	"testing"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

func TestDecide(t *testing.T) {
	holder, other := wire.Instance{1}, wire.Instance{2}
	join := peer.Attach{Why: peer.WhyJoin, Instance: holder, Generation: 1}
	resume := func(i wire.Instance, epoch wire.Epoch, gen wire.Generation) peer.Attach {
		return peer.Attach{Why: peer.WhyResume, Instance: i, TokenEpoch: epoch, Generation: gen, At: wire.Position{Epoch: epoch}}
	}
	reload := func(epoch wire.Epoch, gen wire.Generation) peer.Attach {
		return peer.Attach{Why: peer.WhyResume, Instance: other, TokenEpoch: epoch, Generation: gen}
	}
	reattach := func(epoch wire.Epoch, gen wire.Generation) peer.Attach {
		return peer.Attach{Why: peer.WhyReattach, Instance: holder, Generation: gen, At: wire.Position{Epoch: epoch}}
	}
	tentative := reload(7, 49)
	tentative.Tentative = true

	// The member has left for stay 20 in epoch 7, and is back with stay 40.
	back := Facts{Redirect: 20, LeftIn: 7, Past: true, Restored: true, Member: &Member{Generation: 40, Proved: 40, Newcomer: true}}
	expected := Facts{LeftIn: 7, Past: true, Seat: 40}
	kicked := Facts{Redirect: 20, LeftIn: 7, Past: true, Removed: true}
	playing := Facts{LeftIn: 7, Past: true, Member: &Member{Instance: holder, Generation: 50, Proved: 45}}
	unknown := Facts{Forgotten: End{7, 30}, First: 61}
	restored := func(m Member) Facts {
		m.Instance, m.Generation, m.Proved = holder, 50, 50
		return Facts{Member: &m, Restored: true}
	}
	only := func(o Outcome) Decision { return Decision{Outcome: o} }

	for name, c := range map[string]struct {
		facts  Facts
		attach peer.Attach
		want   Decision
	}{
		"join":                    {unknown, join, Decision{Outcome: Join, Generation: 61}},
		"repeated join":           {Facts{Member: &Member{Instance: holder, Generation: 61}}, join, Decision{Reconnect, 61, 0, true}},
		"late join":               {playing, join, Decision{Outcome: Replaced, SameClient: true}},
		"undone join, resumed":    {unknown, resume(holder, 7, 31), Decision{Outcome: Rejoin, Generation: 32}},
		"undone join, reattached": {unknown, reattach(7, 31), Decision{Outcome: Rejoin, Generation: 31}},

		"past member":               {Facts{Past: true}, reload(9, 300), only(Stale)},
		"past member, join":         {Facts{Past: true}, join, only(Stale)},
		"forgotten":                 {unknown, reload(8, 30), only(Stale)},
		"forgotten, lost token":     {unknown, reload(6, 300), only(Stale)},
		"forgotten, known position": {Facts{InHistory: true}, resume(holder, 7, 3), only(Stale)},

		"transferred":                   {Facts{Redirect: 20}, reload(9, 300), only(Redirect)},
		"back, earlier token":           {back, reload(7, 39), only(Redirect)},
		"back, lost token":              {back, reload(6, 300), only(Redirect)},
		"back, lost connection":         {back, reattach(6, 300), only(Redirect)},
		"back, earlier token, no epoch": {back, reload(0, 39), only(Redirect)},
		"back, first token":             {back, reload(7, 40), Decision{Reconnect, 41, 40, false}},
		"back, first token, no epoch":   {back, reload(0, 40), Decision{Reconnect, 41, 40, false}},
		"back, undone arrival":          {back, resume(holder, 8, 300), Decision{Reconnect, 301, 300, false}},
		"kicked, earlier token":         {kicked, reload(7, 20), only(Redirect)},
		"kicked, first token":           {kicked, reload(7, 40), only(Removed)},

		"seat":                {expected, reload(7, 40), Decision{Outcome: Arrive, Generation: 41}},
		"seat, earlier token": {expected, reload(7, 39), only(Stale)},
		"seat, lost token":    {expected, reload(6, 300), only(Stale)},
		"seat, join":          {Facts{Seat: 1}, join, only(Stale)},

		"resume":                        {playing, resume(holder, 7, 50), Decision{Reconnect, 51, 50, true}},
		"resume after lost responses":   {playing, resume(holder, 7, 45), Decision{Reconnect, 51, 45, true}},
		"superseded token":              {playing, resume(holder, 7, 44), Decision{Outcome: Replaced, SameClient: true}},
		"lost token of an earlier stay": {playing, reload(6, 300), only(Replaced)},
		"reattach":                      {playing, reattach(7, 50), Decision{Reconnect, 50, 45, true}},
		"reattach of an old connection": {playing, reattach(7, 49), Decision{Outcome: Replaced, SameClient: true}},

		"takeover":                    {playing, reload(7, 50), Decision{Reconnect, 51, 50, false}},
		"overtaken takeover":          {playing, tentative, only(Confirm)},
		"takeover after a crash":      {restored(Member{}), reload(7, 49), Decision{Reconnect, 51 + LostGenerations, 49, false}},
		"second takeover":             {restored(Member{TakenOver: true}), reload(7, 50), Decision{Reconnect, 51, 50, false}},
		"takeover in transit":         {restored(Member{InTransit: true}), reload(7, 50), Decision{Reconnect, 51, 50, false}},
		"replaced client":             {playing, resume(other, 7, 49), only(Replaced)},
		"replaced client, lost token": {restored(Member{TakenOver: true}), resume(other, 7, 300), only(Replaced)},
	} {
		if got := Decide(&c.attach, &c.facts); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
