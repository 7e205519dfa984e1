package main

import "github.com/limpet-games/limpet/rooms"

// anyPurse is a handler that is or embeds a purse.
type anyPurse interface {
	rooms.Handler
	self() *purse
}

func (p *purse) self() *purse { return p }

func init() {
	addRoutes = func(k *rooms.Kind) {
		k.Routes = []rooms.Route{
			rooms.OnInput(func(h anyPurse, r rooms.Room, m rooms.Member, data []byte) error {
				h.self().input(r, m, data)
				return nil
			}),
			rooms.OnMessage(func(h anyPurse, _ rooms.Room, _ string, _ []byte) ([]byte, error) {
				h.self().state.Gems++
				return nil, nil
			}),
		}
	}
}
