package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/rooms/internal/manage/stored"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
	"github.com/limpet-games/limpet/wire"
)

// Data implements api.Data. It adds the commands for live rooms to those for stored ones. Its methods are safe for
// concurrent use.
type Data struct {
	*stored.Rooms
	commands *Commands
}

var _ api.Data = (*Data)(nil)

// Export implements api.Data.
func (d *Data) Export(ctx context.Context, o api.ExportOrder) (api.Exported, error) {
	if r := d.commands.table.find(wire.RoomID(o.Room)); r != nil && o.From == "" {
		if err := stored.CheckShown(o, r.checkpointBytes()); err != nil {
			return api.Exported{}, err
		}
	}
	return d.ExportWith(ctx, o, d.readLive)
}

// checkpointBytes returns the uncompressed size of the room's last checkpoint. Any goroutine may call it.
func (r *room) checkpointBytes() int {
	r.status.mu.Lock()
	defer r.status.mu.Unlock()
	return r.status.bytes
}

// timeFor returns how long to wait for a command. The room converts its state for an export or an import, so those get
// further time for each MiB of it.
func (r *room) timeFor(do commandKind) time.Duration {
	if r == nil || (do != commandExport && do != commandImport) {
		return commandTimeout
	}
	return commandTimeout * time.Duration(1+r.checkpointBytes()>>20)
}

// readLive is a stored.ReadLive.
func (d *Data) readLive(ctx context.Context, e *api.Exported, form codec.ExportOptions) (any, error) {
	id := wire.RoomID(e.Room)
	c, notBefore := &roomCommand{do: commandExport, form: form}, d.notBefore(id)
	if _, err := d.commands.command(ctx, id, c); err != nil {
		return nil, err // the room may still write to c
	}
	e.NotBefore, e.Runtime = notBefore, c.runtime
	return c.exported, nil
}

// notBefore returns api.Exported.NotBefore for a live room that deletions of users concern.
func (d *Data) notBefore(id wire.RoomID) time.Time {
	switch r := d.commands.table.find(id); {
	case r == nil:
	case r.kind.PerUser:
		return time.UnixMilli(int64(r.claim.Incarnation)).UTC()
	case len(r.kind.Names) > 0:
		return r.host.clock.At(time.Now()).UTC()
	}
	return time.Time{}
}

// exportError returns the response for a live room whose state cannot be read.
func exportError(err error) error {
	if errors.Is(err, actor.ErrNoState) {
		return reason.Refuse(reason.NoState)
	}
	return badRequest("%s", brief(err))
}

// Close implements api.Data.
func (d *Data) Close(ctx context.Context, o api.RoomOrder) (_ api.RoomOrder, err error) {
	id := wire.RoomID(o.Room)
	r := d.commands.table.find(id)
	if r == nil {
		return o, wire.Refuse(wire.CodeNoRoom, "no such room here")
	}
	c := &roomCommand{do: commandClose, reason: o.Reason}
	if r.durable() {
		if c.change, err = d.RecordClose(ctx, id); err != nil {
			return o, err
		}
	}
	if _, err := d.commands.command(ctx, id, c); err != nil {
		return o, err
	}
	o.Change = c.change
	return o, nil
}

func badRequest(format string, args ...any) error {
	return wire.Refuse(wire.CodeBadRequest, fmt.Sprintf(format, args...))
}

func brief(err error) string { return copies.Brief(err) }
