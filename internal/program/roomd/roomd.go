// Package roomd gives the rest of the module access to the room host's wiring, without adding it to the public API of
// package rooms/host.
package roomd

import (
	"context"
	"io"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/program/site/routes"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/snapshot"
)

// Embed assembles the room host that host.Main would run with these arguments, on another network and store; see
// daemon.Embed. Package rooms/host sets it, so callers must import that package.
var Embed func(args []string, network daemon.Network, store snapshot.Store, log zerolog.Logger,
	handlers []routes.Route, kinds ...rooms.Kind) (*daemon.Embedded, error)

// Describe returns what the describe command of a program with these kinds prints. Package rooms/host sets it too.
var Describe func(kinds ...rooms.Kind) ([]byte, error)

// Rehearse writes what the command "rehearse --json" of a program with these kinds prints. Package rooms/host sets it too.
var Rehearse func(ctx context.Context, store snapshot.Store, out io.Writer, kinds ...rooms.Kind) error
