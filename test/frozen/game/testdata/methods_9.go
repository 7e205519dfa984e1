package main

import "github.com/limpet-games/limpet/rooms"

func (p *purse) Receive(rooms.Room, rooms.Message) ([]byte, error) {
	p.state.Gems++
	return nil, nil
}
