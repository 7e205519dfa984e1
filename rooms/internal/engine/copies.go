package engine

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/clock"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/rooms/internal/manage/retention"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// newKeeper returns the keeper of the host's copies.
func (h *Host) newKeeper() *copies.Keeper {
	cfg, build := &h.cfg, h.Supervisor.quarantine.build
	keepFor := map[string]time.Duration{}
	for name, k := range h.Versions.kinds {
		keepFor[name], _ = retention.Period(k, cfg.KeepRooms)
	}
	return copies.New(copies.Config{
		Host: keeperHost{cfg: cfg, build: build, clock: h.clock, table: h.table, health: h.Health,
			author: func() uint64 { return h.builds.ID() }},
		Store: cfg.Store, Build: build, Executable: version.Executable(), Program: version.MainPackage(), KeepFor: keepFor,
		Accepted: cfg.gateOpened(), Alone: cfg.Peers == nil, Log: h.log, Metrics: cfg.Metrics,
	})
}

// keeperHost implements copies.Host.
type keeperHost struct {
	cfg    *Config
	build  string
	clock  *clock.Clock
	table  *roomTable
	health *StoreHealth
	author func() uint64
}

func (h keeperHost) Now() time.Time { return h.clock.At(time.Now()) }

func (h keeperHost) Author() uint64 { return h.author() }

func (h keeperHost) Current(ctx context.Context, id wire.RoomID) (api.StoredCopy, bool) {
	c := &roomCommand{do: commandCopy, copied: new(api.StoredCopy)}
	if _, err := h.table.find(id).give(ctx, c); err != nil { // the store has its latest state
		return api.StoredCopy{}, false
	}
	return *c.copied, true
}

func (h keeperHost) OtherBuilds() bool {
	return h.cfg.Peers != nil && slices.ContainsFunc(h.cfg.Peers(), func(n *directory.Node) bool {
		return !n.Identity().SameSources(identityOf(h.build)) && slices.ContainsFunc(h.cfg.Kinds, func(k rooms.Kind) bool { return n.Serves(k.Name) })
	})
}

func (h keeperHost) StoreFill() float64 {
	if f, known := h.health.Fill(); known && f.Limit > 0 {
		return float64(f.Used) / float64(f.Limit)
	}
	return 0
}

// movedState is a room as it came from another process's memory, where it may have been ahead of the store.
type movedState struct {
	body    []byte
	version uint32
}

// holdMoved returns the state of a room that does not come from the store, if keepCopy may need it.
func (h *Host) holdMoved(k rooms.Kind, c snapshot.Claim, from startState, lossy bool) *movedState {
	neverStored := k.Durability == rooms.None() && from.seq == 0
	if from.migrationState == nil || from.successor || neverStored {
		return nil
	}
	if !lossy && !h.Copies.MayCopy(c) {
		return nil
	}
	return &movedState{bytes.Clone(from.body), from.version}
}

// errNotKept is the error for the callers of a room that must not start before its copy is kept.
var errNotKept = &wire.Error{Code: wire.CodeUnavailable, RetryMS: 1000, Text: "failed to keep a copy of the room"}

// keepCopy keeps the copy that is due before a new instance writes anything, or returns errNotKept.
func (h *Host) keepCopy(g grant, p prepared, from startState) error {
	s := copies.Start{Claim: g.Claim, Moved: p.moved != nil, Lost: p.lost}
	build := h.Supervisor.quarantine.build
	if at := p.actor.Diverged(); len(p.lost) > 0 {
		s.Loss = fmt.Sprintf("build %s has no place for %s", build, p.lost)
		h.Supervisor.failures.lost.Add(1)
	} else if at != "" {
		s.Loss = fmt.Sprintf("build %s replays the journal differently, %s", build, at)
	}
	switch stored := g.Data != nil || len(g.Journal.Entries) > 0; {
	case s.Moved:
		s.Data = func() (api.StoredCopy, error) {
			return copies.Encode(g.Claim, p.moved.version, h.clock.At(time.Now()), p.moved.body)
		}
	case stored && !from.successor:
		s.Data = func() (api.StoredCopy, error) {
			return api.StoredCopy{Claim: g.Claim, Data: g.Data, Journal: g.Journal, Note: g.Note}, nil
		}
	default:
		if s.Loss != "" {
			h.log.Warn().Str("room", string(g.Claim.Room)).Str("why", s.Loss).Msg("room loses data, and has no durability")
		}
		return nil
	}
	if err := h.Copies.BeforeStart(h.table.runCtx(), s); err != nil {
		h.log.Error().Err(err).Str("room", string(g.Claim.Room)).Msg("failed to keep a copy of a room: not starting it")
		return errNotKept
	}
	return nil
}

// identityOf returns the identity of this process's build, given its name.
func identityOf(build string) version.Identity {
	return version.Identity{Name: build, Executable: version.Executable()}
}
