package engine

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/health"
	"github.com/limpet-games/limpet/internal/ops/query"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/wire"
)

// NewManaged is manage.New; see managers_test.go.
var NewManaged func(Config) (*Host, Managers, error)

// Managers is a manage.Host.
type Managers struct {
	Admin
	Copies *copies.Keeper
}

// Admin has the methods of a manage.Host that the tests call.
type Admin interface {
	api.Data
	Run(context.Context) error

	Room(context.Context, api.RoomOrder) (api.RoomDetail, error)
	ShownState(context.Context, api.RoomOrder) (api.ShownState, error)
	CloseWithoutCopy(context.Context, api.RoomOrder) error
	Kick(context.Context, api.RoomOrder) error
	Expel(context.Context, map[string]string) ([]wire.RoomID, error)
	DiscardCalls(context.Context, api.CallsOrder) (api.FailedCalls, error)

	List() []api.RoomInfo
	LiveRooms(context.Context, api.ListOrder) (api.RoomList, error)
	Reports(most int) ([]api.RoomReport, int)
	Players(match func(string) bool, most int) []api.Place
	Costs(func(*health.Room) bool)
	Query(context.Context, *query.Query) (*query.Partial, error)
	History(context.Context, api.RoomOrder) ([]api.Activation, error)

	CloseStoredWithoutCopy(context.Context, api.RoomOrder) error
	SetAside(context.Context, api.RoomOrder) (api.Aside, error)
	PutBack(context.Context, api.RoomOrder) (api.Aside, error)
	Saved(context.Context, api.SavedQuery) (api.SavedPage, error)
	SavedRoom(context.Context, api.RoomOrder) (api.SavedDetail, error)
	RemoveSaved(context.Context, api.SavedRemoval) (api.SavedRemoved, error)
	LastIncarnation(context.Context, api.RoomOrder) (api.Incarnation, error)
}

// managedHooks lets a test get from a host to its managers.
type managedHooks struct {
	Hooks
	managers Managers
}

func newManaged(cfg Config) (*Host, error) {
	h, managers, err := NewManaged(cfg)
	if err == nil {
		h.UseHooks(managedHooks{h.cfg.hooks, managers})
	}
	return h, err
}

// admin returns the managers of a host from newManaged.
func (h *Host) admin() Managers { return h.cfg.hooks.(managedHooks).managers }

func about(id wire.RoomID) api.RoomOrder { return api.RoomOrder{Room: string(id)} }

func because(id wire.RoomID, reason string) api.RoomOrder {
	return api.RoomOrder{Room: string(id), Reason: reason}
}

func aboutMember(id wire.RoomID, m wire.MemberID, reason string) api.RoomOrder {
	return api.RoomOrder{Room: string(id), Member: uint64(m), Reason: reason}
}

func statusOf(r *room) (s Status) {
	Instance{r}.Read(time.Now(), &s)
	return s
}
