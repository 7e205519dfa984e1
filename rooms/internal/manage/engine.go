package manage

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/engine"
	"github.com/limpet-games/limpet/rooms/internal/engine/inflight"
	"github.com/limpet-games/limpet/rooms/internal/manage/stored"
	"github.com/limpet-games/limpet/rooms/internal/save/envelope"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// This file gives each manager what it needs of the engine.

// keeperHost implements copies.Host.
type keeperHost struct {
	*engine.Host
	cfg *engine.Config
}

func (h keeperHost) Author() uint64 {
	_, author := h.Build()
	return author
}

func (h keeperHost) Current(ctx context.Context, id wire.RoomID) (api.StoredCopy, bool) {
	var current api.StoredCopy
	r, _ := h.Find(id)
	err := r.Do(ctx, engine.Command{Run: func(_ time.Time, l engine.Loop) (_ engine.Await, err error) {
		current, err = copyOf(l, h.Now)
		return engine.Await{}, err
	}})
	if err != nil { // the store has its latest state
		return api.StoredCopy{}, false
	}
	return current, true
}

func (h keeperHost) OtherBuilds() bool {
	build, _ := h.Build()
	return h.cfg.Peers != nil && slices.ContainsFunc(h.cfg.Peers(), func(n *directory.Node) bool {
		isOwn := n.Identity().SameSources(version.Identity{Name: build, Executable: version.Executable()})
		return !isOwn && slices.ContainsFunc(h.cfg.Kinds, func(k rooms.Kind) bool { return n.Serves(k.Name) })
	})
}

func (h keeperHost) StoreFill() float64 {
	if f, known := h.Health.Fill(); known && f.Limit > 0 {
		return float64(f.Used) / float64(f.Limit)
	}
	return 0
}

// storedHost implements stored.Host.
type storedHost struct {
	*engine.Host
	inFlight *inflight.Limit
}

func (h storedHost) Admit() (release func(), err error) {
	if err := h.CheckGate(); err != nil {
		return nil, err
	}
	return h.inFlight.Acquire()
}

func (h storedHost) Forget(id wire.RoomID)              { h.Supervisor.Forget(id) }
func (h storedHost) WrittenVersion(k rooms.Kind) uint32 { return h.Versions.Written(k) }

func (h storedHost) Start(ctx context.Context, id wire.RoomID) error {
	_, err := h.Locate(ctx, id)
	if errors.Is(err, engine.ErrNoDirectory) {
		return stored.ErrNoDirectory
	}
	return err
}

// retentionHost implements retention.Host.
type retentionHost struct {
	*engine.Host
	*engine.Records
}

func (h retentionHost) StoreUsable() bool                { return h.Health.Usable() }
func (h retentionHost) StoreStable(d time.Duration) bool { return h.Health.StableFor(d) }
func (h retentionHost) Release(c snapshot.Claim)         { h.ReleaseSoon(c) }
func (h retentionHost) ResumeTasks(id wire.RoomID)       { h.StartSoon(id) }

// Inspect treats a room that was never saved as empty.
func (retentionHost) Inspect(l snapshot.LoadResult) (look actor.CheckpointSummary, saved time.Time, err error) {
	if l.Err != nil {
		return look, saved, l.Err
	}
	c, err := envelope.Open(l.Claim.Room.Kind(), l.Data, l.Journal)
	if err == nil {
		look, err = actor.InspectCheckpoint(c.Body, c.Journal.Entries...)
	}
	return look, c.At, err
}
