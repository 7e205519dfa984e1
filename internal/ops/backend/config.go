package backend

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/ops/access"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/dispatch"
	"github.com/limpet-games/limpet/internal/ops/ticket"
	"github.com/limpet-games/limpet/wire"
)

// Config connects the API to its cluster. All fields are required.
type Config struct {
	Rooms Finder
	Hosts Hosts
	Store Store
	Admin Admin
	Users Users

	// Now returns the current time on the cluster's clock.
	Now func() time.Time
	// SignTicket signs a ticket with the cluster's active key.
	SignTicket func(ticket.Claims) (string, error)
	// Digest returns a hash that only the cluster's nodes can compute.
	Digest func([]byte) []byte

	Metrics prometheus.Registerer
}

// Finder locates rooms, and starts them if necessary. *directory.Resolver implements it.
type Finder interface {
	Resolve(context.Context, directory.Request) (directory.Location, error)
	// Forget drops a cached location that has turned out to be stale.
	Forget(wire.RoomID, wire.Epoch)
}

// Hosts sends commands to room hosts. The methods that take a node ID call the [api.Host] method of the same name on
// that host. They return a *dispatch.NotSentError if the host cannot have received the command.
type Hosts interface {
	Command(context.Context, directory.NodeID, api.CommandOrder) ([]byte, error)
	MadeBy(context.Context, directory.NodeID, api.MadeByOrder) (bool, error)
	TicketIssued(context.Context, directory.NodeID, api.RoomOrder) error
	Room(context.Context, directory.NodeID, api.RoomOrder) (api.RoomDetail, error)
	ShownState(context.Context, directory.NodeID, api.RoomOrder) (api.ShownState, error)

	// ListRooms collects the part of a page from every host that serves the requested kind.
	ListRooms(context.Context, api.ListOrder) []dispatch.Result[api.RoomList]
	// Count returns the number of known hosts.
	Count() int
}

// Store reads the store through any host. Its methods are those of [api.Host].
type Store interface {
	Recall(context.Context, api.CommandOrder) (api.Recalled, error)
	SavedRoom(context.Context, api.RoomOrder) (api.SavedDetail, error)
	LastIncarnation(context.Context, api.RoomOrder) (api.Incarnation, error)
}

// Admin is the part of the admin API that backends can use too.
type Admin interface {
	// CloseRoom closes a room, whether it is live or only stored.
	CloseRoom(context.Context, api.RoomOrder) error
	// CheckMaintenance returns the error for creating a room of a kind that is in maintenance, or nil.
	CheckMaintenance(kind string) *wire.Error

	// Bans returns the active bans, newest first, or an error if the node has not loaded them yet.
	Bans() ([]access.Ban, error)
	// Ban also reports whether nobody has the ID.
	Ban(context.Context, api.BanOrder) (_ access.Ban, unknown bool, _ error)
	// Unban lifts a ban. It succeeds if the user is not banned.
	Unban(context.Context, api.UnbanOrder) error

	// Notify sends a notice and returns the number of connections reached. Notices with the same non-nil key are sent
	// only once.
	Notify(_ context.Context, _ api.Notice, key []byte) (int, error)
}
