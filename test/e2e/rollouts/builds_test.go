//go:build e2e && linux

package rollouts

import (
	"slices"

	"github.com/limpet-games/limpet/test/harness/world"
)

// first is the template, but accepts only cheap offers.
var first = []world.Edit{
	world.Append("trade.go", "const maxGive, maxWant = 4, 1"),
	world.Replace("trade.go", "case !p.state.Items.Has(t.Give):", "case !p.state.Items.Has(t.Give), t.Give.Shells > maxGive:"),
	world.Replace("trade.go", "case !p.state.Items.Has(o.Want):", "case !p.state.Items.Has(o.Want), o.Want.Pearls > maxWant:"),
}

// second has other limits. A new field of Give doubles each find, and the lookup has a new field too.
var second = slices.Concat(first, []world.Edit{
	world.Replace("trade.go", "maxWant = 4, 1", "maxWant = 2, 2"),
	world.Replace("profile.go", "Give struct{ Items Items }", "Give struct{ Items, Bonus Items }"),
	world.Replace("profile.go", "g.Items, Items{})", "g.Items, Items{})\np.transact(r, causeFound, place, g.Bonus, Items{})"),
	world.Replace("zone.go", "Give{z.find}", "Give{z.find, z.find}"),
	world.Replace("zone.go", "w.Score++", "w.Score++\nz.state.Found.add(z.find)"),
	world.Replace("zone.go", "z.state.Found.remove(g.Items)", "z.state.Found.remove(g.Items)\nz.state.Found.remove(g.Bonus)"),
	world.Replace("profile.go", "GetCard struct{}", "GetCard struct{ Place string }"),
	world.Replace("game.go", "GetCard{}", "GetCard{Place: a.Room}"),
})

// third has other limits again, and refuses offers at random. It renames Give to Grant, and keeps the old routes.
var third = slices.Concat(second, []world.Edit{
	world.Replace("trade.go", "maxWant = 2, 2", "maxWant = 3, 0"),
	world.Replace("trade.go", ">= maxOffers {", ">= maxOffers || r.Rand().IntN(4) == 0 {"),
	world.Replace("zone.go", "Give{z.find, z.find}", "Grant{z.find, z.find}"),
	world.Replace("zone.go", "rooms.OnFailure((*zone).takeBack),", "rooms.OnFailure((*zone).takeBack), rooms.OnFailure((*zone).takeBackGrant),"),
	world.Replace("profile.go", "rooms.OnMessage((*profile).give),", "rooms.OnMessage((*profile).give), rooms.OnMessage((*profile).grant),"),
	world.Append("profile.go", `type Grant Give
	func (p *profile) grant(r rooms.Room, from string, g Grant) (any, error) { return p.give(r, from, Give(g)) }
	func (z *zone) takeBackGrant(r rooms.Room, to string, g Grant, err error) { z.takeBack(r, to, Give(g), err) }`),
})
