// Package live serves operators' commands and queries for the rooms that a host runs. Package stored has those for the others.
//
// A query reads what rooms have published, so it never waits for one. A command runs in its room's loop, and gets its response
// once its effect is durable.
package live

import (
	"context"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine"
	"github.com/limpet-games/limpet/rooms/internal/engine/inflight"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/rooms/internal/manage/stored"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Config configures Commands.
type Config struct {
	Node            directory.NodeID
	Engine          *engine.Host
	Store           snapshot.Store
	CheckpointBytes int             // the store's limit on the size of a checkpoint
	InFlight        *inflight.Limit // of operators' requests
	Stored          *stored.Rooms
	Copies          *copies.Keeper
}

// Commands implements the methods of api.Host and api.Data that concern live rooms. They are safe for concurrent use.
type Commands struct {
	cfg Config
}

// New returns the commands for the rooms of cfg.Engine.
func New(cfg Config) *Commands { return &Commands{cfg} }

// do runs a command in a room, within the limit on operators' requests.
func (cs *Commands) do(ctx context.Context, room string, c engine.Command) error {
	release, err := cs.cfg.InFlight.Acquire()
	if err != nil {
		return err
	}
	defer release()
	r, _ := cs.cfg.Engine.Find(wire.RoomID(room))
	return r.Do(ctx, c)
}

// ask is like do, for an idempotent command with a result.
func ask[R any](ctx context.Context, cs *Commands, room string, run func(time.Time, engine.Loop, *R) (engine.Await, error)) (none R, _ error) {
	var result R
	err := cs.do(ctx, room, engine.Command{Run: func(now time.Time, l engine.Loop) (engine.Await, error) { return run(now, l, &result) }})
	if err != nil {
		return none, err // the room may still write to result
	}
	return result, nil
}

func isDurable(r engine.Instance) bool { return r.Kind().Durability != rooms.None() }

func badRequest(format string, args ...any) error {
	return wire.Refuse(wire.CodeBadRequest, fmt.Sprintf(format, args...))
}
