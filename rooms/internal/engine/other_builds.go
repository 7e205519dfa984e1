package engine

import (
	"context"
	"slices"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/builds"
	"github.com/limpet-games/limpet/rooms/internal/compat"
	"github.com/limpet-games/limpet/rooms/internal/declared"
	"github.com/limpet-games/limpet/rooms/internal/migration"
	"github.com/limpet-games/limpet/wire"
)

// This file connects the host to package builds.

func (h *Host) initBuilds() {
	cfg := &h.cfg
	h.Declared = declared.New(declared.Config{Build: h.Supervisor.quarantine.build, Kinds: h.kinds, Store: h.Tables(), Log: h.log, Mixed: func() bool {
		return slices.ContainsFunc(cfg.Kinds, func(k rooms.Kind) bool { return h.builds.Mixed(k.Name) })
	}})
	h.builds = builds.New(builds.Config{
		Node: cfg.Node, Build: compat.Describe(h.Supervisor.quarantine.build, time.Now(), slices.Concat(cfg.Kinds, cfg.Program)),
		Declared: h.Declared, Host: buildsHost{h.migrator, h.readsStored}, Store: h.Tables(), Mesh: cfg.Mesh, Log: h.log, Metrics: cfg.Metrics,
		Unavailable: cfg.refusalAtGate,
	})
	h.incoming.builds, h.migrator.builds, h.claims.spare = h.builds, h.builds, h.spareStored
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

func (h buildsHost) Locate(ctx context.Context, q directory.Request) (directory.Location, error) {
	return courierHost{cfg: h.cfg}.Locate(ctx, q)
}

func (h buildsHost) Want(id wire.RoomID) (directory.Want, bool) {
	if r := h.table.find(id); r != nil && !r.hasEnded() {
		return r.want(), true
	}
	return directory.Want{}, false
}

func (h buildsHost) Move(ctx context.Context, id wire.RoomID, to *directory.Node, t builds.Terms) error {
	_, err := h.move(ctx, id, target{to.ID, to.Link, &t}, 0, migration.Build)
	return err
}

// acceptTerms returns an error if a prepared room must not migrate here. t may be nil.
func (in *incomingMigrations) acceptTerms(id wire.RoomID, p prepared, t *builds.Terms) error {
	switch {
	case t == nil:
		return nil
	case t.To != compat.Unknown && t.To != in.builds.ID():
		return builds.ErrOtherBuild
	case len(p.lost) > 0:
		return wire.Refuse(wire.CodeRefused, "the other build has no place for "+wire.Clip(p.lost.String(), maxCause))
	case t.Replies && p.actor.CheckReplies() != nil:
		return wire.Refuse(wire.CodeBusy, "the room awaits outcomes that the other build has no place for")
	}
	in.builds.Arriving(id, *t)
	return nil
}

// followsMessages reports whether the room's messages may decide on which build it runs, so that rebalancing must not.
func (r *room) followsMessages() bool {
	r.status.mu.Lock()
	uses := r.status.messages != nil
	r.status.mu.Unlock()
	return uses && r.host.builds.Mixed(r.kind.Name)
}

// withSettings restricts a request that may create the target of a transfer to the builds that read its settings.
func (h *Host) withSettings(ctx context.Context, q *directory.Request, author compat.ID) (err error) {
	if q.Make == nil || len(q.Make.Settings) == 0 {
		return nil
	}
	q.Filter.Build, err = h.builds.Creator(ctx, settingsOf(q.Room, q.Make.Settings, author))
	if err == nil {
		q.Make.Author = author
	}
	return err
}

func settingsOf(id wire.RoomID, data []byte, author compat.ID) compat.Payload {
	return compat.Payload{Role: compat.Settings, Room: id, Data: data, Author: author}
}

// checkSettings returns an error if this build must not create a room. For a transfer, the caller's gossip was then out of date.
func (h *Host) checkSettings(ctx context.Context, id wire.RoomID, made *directory.Made) error {
	switch {
	case h.table.find(id) != nil, made.ByPlayer(): // the room screens a player's settings
		return nil
	case made.Author == compat.Unknown:
		return h.builds.CheckSettings(ctx, id, made.Settings)
	}
	return refusalOf(h.builds.Judge(settingsOf(id, made.Settings, made.Author)))
}

// refusalOf returns nil if a payload can be read, and otherwise an error after which its sender tries again.
func refusalOf(v compat.Verdict) error {
	if v.Action == compat.Read {
		return nil
	}
	return &wire.Error{Code: wire.CodeBusy, RetryMS: 250, Text: v.Why}
}
