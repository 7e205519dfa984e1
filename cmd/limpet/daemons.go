package main

import (
	"context"

	"github.com/limpet-games/limpet/games/arena"
	"github.com/limpet-games/limpet/games/board"
	"github.com/limpet-games/limpet/games/cards"
	"github.com/limpet-games/limpet/games/chat"
	"github.com/limpet-games/limpet/games/lantern"
	"github.com/limpet-games/limpet/internal/program/cli"
	"github.com/limpet-games/limpet/internal/program/gatewayd"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/host"
)

// The daemons are built into this program so that limpet dev needs no other binary.

func runGatewayd(_ context.Context, args []string, s cli.Streams) int {
	return gatewayd.Command(args, s.Out, s.Err)
}

func runRoomd(_ context.Context, args []string, s cli.Streams) int {
	return host.Command(args, s.Out, s.Err, kinds()...)
}

func kinds() []rooms.Kind {
	return []rooms.Kind{arena.Kind(), board.Kind(), cards.Kind(), chat.Kind(), lantern.Kind()}
}
