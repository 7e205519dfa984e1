package engine

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/rooms/internal/engine/builds"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/wire"
)

// This file connects the host to package builds.

func (h *Host) initBuilds() {
	cfg, build := &h.cfg, h.Supervisor.quarantine.Build()
	h.builds = builds.New(builds.Config{
		Node: cfg.Node, Build: compat.Describe(build, time.Now(), slices.Concat(cfg.Kinds, cfg.Program)), Identity: identityOf(build),
		CheckData: func(p compat.Payload) string { return cfg.hooks.CheckData(p) },
		Host:      buildsHost{h.migrator, h.readsStored}, Store: h.Tables(), Mesh: cfg.Mesh, Log: h.log, Metrics: cfg.Metrics,
	})
	h.migrator.builds = h.builds
}

// buildsHost implements builds.Host.
type buildsHost struct {
	*migrator
	readsStored func(context.Context, wire.RoomID) (bool, error)
}

func (h buildsHost) ReadsStored(ctx context.Context, id wire.RoomID) (bool, error) {
	return h.readsStored(ctx, id)
}

func (h buildsHost) Peers() []*directory.Node {
	if h.cfg.Peers == nil || h.cfg.Mesh == nil || !h.Clustered() {
		return nil
	}
	return h.cfg.Peers()
}

// acceptTerms returns an error if a prepared room must not migrate here. t may be nil.
func acceptTerms(p prepared, t *builds.Terms) error {
	if t != nil && len(p.lost) > 0 {
		return wire.Refuse(wire.CodeRefused, "the other build has no place for "+wire.Clip(p.lost.String(), maxCause))
	}
	return nil
}

// checkSettings returns an error if this build must not create a room. While another build runs, the error makes the directory
// try the next host.
func (h *Host) checkSettings(id wire.RoomID, made *directory.Made) error {
	if len(made.Settings) == 0 || h.table.find(id) != nil || made.ByPlayer() { // the room screens a player's settings
		return nil
	}
	p := compat.Payload{Role: compat.Settings, Room: id, Data: made.Settings, Author: cmp.Or(made.Author, compat.Outsider)}
	v := h.builds.Judge(p)
	if v.Action == compat.Reject && !h.builds.Mixed(id.Kind()) {
		return wire.Refuse(wire.CodeRefused, v.Why)
	}
	return refusalOf(v)
}

// refusalOf returns nil if a payload can be read, and otherwise an error after which its sender tries again.
func refusalOf(v compat.Verdict) error {
	if v.Action == compat.Read {
		return nil
	}
	return &wire.Error{Code: wire.CodeBusy, RetryMS: 250, Text: v.Why}
}

// identityOf returns the identity of this process's build, given its name.
func identityOf(build string) version.Identity {
	return version.Identity{Name: build, Executable: version.Executable()}
}
