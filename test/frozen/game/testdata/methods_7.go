package main

import "github.com/limpet-games/limpet/rooms"

func (p *purse) Join(rooms.Room, rooms.Member, []byte) error     { return nil }
func (p *purse) Input(r rooms.Room, m rooms.Member, data []byte) { p.input(r, m, data) }
