package admin

import (
	"context"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/deletion"
	"github.com/limpet-games/limpet/internal/ops/dispatch"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// SetAside archives a stored room that is not live, so that a room with the same name can start from scratch.
var SetAside = relay(opshttp.RoleDestroy, "POST /v1/set-aside", (*server).setAside)

// PutBack unarchives a room. The request names the archived copy.
var PutBack = relay(opshttp.RoleDestroy, "POST /v1/put-back", (*server).putBack)

// ListAside lists all archived rooms.
var ListAside = route(opshttp.RoleRead, "GET /v1/aside",
	func(s *server, ctx context.Context, _ Nothing) (a api.Asides, err error) {
		a.Rooms, err = hostAsides.atAny(ctx, s, api.RoomOrder{})
		return a, err
	})

var (
	hostSetAside    = hostCall("set_aside", api.Host.SetAside)
	hostPutBack     = hostCall("put_back", api.Host.PutBack)
	hostCloseStored = hostCall("close_stored", done(api.Host.CloseStoredWithoutCopy))
	hostArchived    = dataCall("archived", api.Data.Archived)
	hostForget      = hostCall("forget", api.Host.Forget)
	hostAsides      = hostCall("asides", func(h api.Host, ctx context.Context, _ api.RoomOrder) ([]snapshot.Kept, error) {
		return h.Asides(ctx)
	})
)

func (s *server) setAside(ctx context.Context, o api.RoomOrder) (a api.Relayed[api.Aside], err error) {
	if err := checkRoomCommand(o); err != nil {
		return a, err
	}
	at, hosts, err := s.hostOf(ctx, o.Room)
	switch {
	case err == nil:
		return a, wire.Refuse(wire.CodeBadRequest, "room "+o.Room+" runs on "+at.ID.Name()+": only a room that is not "+
			"live can be archived")
	case dispatch.IsNoRoom(err) && hosts.Answered < hosts.Asked: // its unsaved changes would be lost
		return a, &wire.Error{Code: wire.CodeUnavailable, RetryMS: 1000,
			Text: "the room may be live on a host that does not respond: " + wire.CodeOf(err).Text}
	case !dispatch.IsNoRoom(err):
		return a, err
	}
	if a, err = hostSetAside.atAny(ctx, s, o); err == nil || dispatch.IsNoRoom(err) {
		s.forget(ctx, o)
	}
	return a, err
}

func (s *server) putBack(ctx context.Context, o api.RoomOrder) (a api.Relayed[api.Aside], err error) {
	if err := checkRoomCommand(o); err != nil {
		return a, err
	}
	from, err := unwrap(hostArchived.atAny(ctx, s, api.RoomName{Room: o.Room}))
	if err != nil && reason.Of(err) != reason.NoSuchCommand && reason.Of(err) != reason.NotAHost {
		return a, err
	}
	err = s.withoutDeleted(ctx, deletion.Return{Room: wire.RoomID(from.Room), AsOf: from.AsOf}, func() (err error) {
		a, err = hostPutBack.atAny(ctx, s, o)
		return err
	})
	if err == nil {
		o.Room = a.V.Room
	}
	if err == nil || dispatch.IsNoRoom(err) {
		s.forget(ctx, o)
	}
	return a, err
}

// closeStored closes a room that is not live. It also succeeds for a room that is not stored, if a host knew it as
// broken.
func (s *server) closeStored(ctx context.Context, call Call[api.RoomOrder, api.RoomOrder], o api.RoomOrder) (api.Relayed[api.RoomOrder], error) {
	a, err := call.atAny(ctx, s, o)
	if err != nil && !dispatch.IsNoRoom(err) {
		return a, err
	}
	if knew := s.forget(ctx, o); knew && err != nil {
		return api.Relayed[api.RoomOrder]{V: o}, nil
	}
	return a, err
}

// forget makes all hosts retry a broken room, and reports whether any of them knew it as broken.
func (s *server) forget(ctx context.Context, o api.RoomOrder) (knew bool) {
	ctx, cancel := context.WithTimeout(ctx, findTimeout)
	defer cancel()
	for _, got := range atAll(ctx, s, hostForget, s.hosts(), o) {
		knew = knew || got.Value.V // a host that does not respond finds out from the store
	}
	return knew
}

// broken returns the latest report of a host that owns the room but cannot run it, or nil.
func (s *server) broken(ctx context.Context, room string) (found *api.BrokenReport) {
	ctx, cancel := context.WithTimeout(ctx, findTimeout)
	defer cancel()
	for _, got := range dispatch.All(ctx, s.hosts(), func(n *directory.Node) (api.NodeReport, error) {
		return s.reportOf(ctx, n, 0)
	}) {
		for i, b := range got.Value.Broken {
			if b.Room == room && (found == nil || b.Since.After(found.Since)) {
				found = &got.Value.Broken[i]
			}
		}
	}
	return found
}
