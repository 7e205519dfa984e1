package admin

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/deletion"
	"github.com/limpet-games/limpet/internal/ops/dispatch"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// BringBack brings back a room that is gone. It fails with wire.CodeRoomExists if the room is not.
var BringBack = dataRoute(opshttp.RoleDestroy, "bring-back", (*server).bringBack)

var hostBringBack = dataCall("bring_back", api.Data.BringBack).withState()

func (s *server) bringBack(ctx context.Context, o api.BringBackOrder) (a api.Imported, err error) {
	came, summary := time.Now(), o
	summary.Backup = nil
	defer func() {
		opshttp.AuditAbout(ctx, o.Room)
		s.recordCommand(ctx, came, "bring-back", summary, err)
	}()
	if err := checkRoom(o.Room); err != nil {
		return a, err
	}
	id := wire.RoomID(o.Room)
	if snapshot.IsAside(id) {
		return a, wire.Refuse(wire.CodeBadRequest, "that is the name of an archive: use limpet put-back")
	}
	if o.Replace && o.Copy == "" { // the latest copy would be that of the new room
		return a, wire.Refuse(wire.CodeBadRequest, "replace requires a copy")
	}
	hosts, err := s.hostsOf(id.Kind())
	if err != nil {
		return a, err
	}
	plan := o
	plan.DryRun = true
	from, err := unwrap(hostBringBack.atOneOf(ctx, s, hosts, plan))
	if err != nil {
		return a, err
	}
	hasData := from.Room != ""
	ret := deletion.Return{Room: id, AsOf: o.AsOf, DryRun: o.DryRun}
	if hasData && (o.AsOf.IsZero() || from.AsOf.Before(o.AsOf)) {
		ret.AsOf = from.AsOf
	}
	if ret.AsOf.IsZero() { // there is no source whose state would follow
		return a, wire.Refuse(wire.CodeNoRoom, "no copy from the end of the room is kept")
	}
	err = s.withoutDeleted(ctx, ret, func() (err error) {
		switch {
		case o.DryRun:
		case hasData:
			err = s.putIntoService(ctx, hosts, o)
			s.forget(ctx, api.RoomOrder{Room: o.Room})
		default:
			made := directory.Made{ForRestore: true}
			_, _ = rand.Read(made.ID[:]) // it never fails
			_, err = s.Rooms.Resolve(ctx, directory.Request{Room: id, Mode: wire.ModeCreate, Make: &made})
		}
		return err
	})
	if err != nil {
		return a, err
	}
	return api.Imported{Room: o.Room, Applied: !o.DryRun, Difference: document.Difference{Changes: []document.Change{}}}, nil
}

// putIntoService has a host bring a room back. A player may create a new one as soon as another has been closed for it.
func (s *server) putIntoService(ctx context.Context, hosts []*directory.Node, o api.BringBackOrder) error {
	for attempt := 0; ; attempt++ {
		o.Replace = o.Replace && attempt < maxCloseAttempts
		ret, err := unwrap(hostBringBack.atOneOf(ctx, s, hosts, o))
		if err != nil || !ret.Taken {
			return err
		}
		_, err = s.closeAsChange(ctx, api.RoomOrder{Room: o.Room, Reason: "the earlier room is being brought back"})
		if err != nil && !dispatch.IsNoRoom(err) {
			return err
		}
	}
}
