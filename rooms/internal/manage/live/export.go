package live

import (
	"context"
	"errors"
	"time"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/engine"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/rooms/internal/manage/stored"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
	"github.com/limpet-games/limpet/wire"
)

// Export implements api.Data.
func (cs *Commands) Export(ctx context.Context, o api.ExportOrder) (api.Exported, error) {
	if o.From == "" {
		if err := stored.CheckShown(o, cs.stateBytes(o.Room)); err != nil {
			return api.Exported{}, err
		}
	}
	return cs.cfg.Stored.ExportWith(ctx, o, cs.readLive)
}

// stateBytes returns the uncompressed size of a room's last checkpoint, or 0 if the room is not live.
func (cs *Commands) stateBytes(room string) int {
	var s engine.Status
	if r, found := cs.cfg.Engine.Find(wire.RoomID(room)); found {
		r.Read(time.Now(), &s)
	}
	return s.StateBytes
}

// conversionTimeout returns how long to wait for an export or an import. The room converts its state for those, so they get
// further time for each MiB of it.
func (cs *Commands) conversionTimeout(room string) time.Duration {
	return engine.CommandTimeout * time.Duration(1+cs.stateBytes(room)>>20)
}

// readLive is a stored.ReadLive.
func (cs *Commands) readLive(ctx context.Context, e *api.Exported, form codec.ExportOptions) (any, error) {
	var state any
	var runtime []byte
	read := func(_ time.Time, l engine.Loop) (_ engine.Await, err error) {
		a := l.Actor()
		state, err = a.Calls().Document(form)
		switch err = errors.Join(err, a.Failure()); {
		case errors.Is(err, game.ErrNoState):
			return engine.Await{}, reason.Refuse(reason.NoState)
		case err != nil:
			return engine.Await{}, badRequest("%s", copies.Brief(err))
		}
		runtime = a.ExportRuntime()
		return engine.Journaled(a.Commit().Depends()), nil
	}
	notBefore := cs.notBefore(wire.RoomID(e.Room))
	if err := cs.do(ctx, e.Room, engine.Command{Run: read, Timeout: cs.conversionTimeout(e.Room)}); err != nil {
		return nil, err // the room may still write the results
	}
	e.NotBefore, e.Runtime = notBefore, runtime
	return state, nil
}

// notBefore returns api.Exported.NotBefore for a live room that deletions of users concern.
func (cs *Commands) notBefore(id wire.RoomID) time.Time {
	switch r, found := cs.cfg.Engine.Find(id); {
	case !found:
	case r.Kind().PerUser:
		return time.UnixMilli(int64(r.Claim().Incarnation)).UTC()
	case len(r.Kind().Names) > 0:
		return cs.cfg.Engine.Now().UTC()
	}
	return time.Time{}
}
