package engine

import (
	"cmp"
	"context"
	"fmt"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/clock"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/rooms/internal/engine/claimer"
	"github.com/limpet-games/limpet/rooms/internal/engine/quarantine"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// errNotPassedOn keeps a room from starting whose claim may have been released.
var errNotPassedOn = &wire.Error{Code: wire.CodeUnavailable, RetryMS: 200, Text: "failed to release the room to another host"}

// replays passes rooms on to the builds that can read them, and reports the replays that differ. Its methods are safe
// for concurrent use.
type replays struct {
	cfg        *Config
	quarantine *quarantine.Table
	clock      *clock.Clock
	table      *roomTable
	claims     *claimer.Claimer
}

func newReplays(cfg *Config, q *quarantine.Table, clock *clock.Clock, table *roomTable, claims *claimer.Claimer) *replays {
	return &replays{cfg: cfg, quarantine: q, clock: clock, table: table, claims: claims}
}

func (p *replays) release(c snapshot.Claim, to *directory.Node) error {
	ctx, cancel := context.WithTimeout(p.table.runCtx(), storeTimeout)
	defer cancel()
	if err := p.claims.Release(ctx, c); err != nil {
		p.cfg.Log.Warn().Err(err).Str("room", string(c.Room)).Msg("failed to release a room to another build")
		return errNotPassedOn
	}
	p.cfg.Log.Info().Str("room", string(c.Room)).Str("to", string(to.ID)).Str("build", to.Build).
		Msg("room released to a host with a build that reads all of it")
	return &directory.HeldElsewhere{Node: to.ID, Epoch: c.Epoch}
}

// report reports a replay that has diverged from what the build writer had done.
func (p *replays) report(id wire.RoomID, writer, where string) {
	writer, build := cmp.Or(writer, "unknown"), p.quarantine.Build()
	p.cfg.Log.Error().Str("room", string(id)).Str("at", where).Str("journal_build", writer).Str("build", build).
		Msg("journal replay diverged: an earlier release has stored events without results, and this build handles them differently")
	p.cfg.recordEvent(history.RoomFailed, id, fmt.Sprintf("the replay of %s by build %s diverged from build %s %s", id, build, writer, where))
}
