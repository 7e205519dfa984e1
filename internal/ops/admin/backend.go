package admin

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/ops/access"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/backend"
	"github.com/limpet-games/limpet/internal/ops/dispatch"
	"github.com/limpet-games/limpet/internal/ops/ticket"
	"github.com/limpet-games/limpet/wire"
)

// backendCallPrefix prefixes the names of the calls made for the backend API. They are frequent and come from no operator,
// so the audit log omits them.
const backendCallPrefix = "backend_"

var (
	hostCommand         = hostCall(backendCallPrefix+"command", api.Host.Command)
	hostRecall          = hostCall(backendCallPrefix+"recall", api.Host.Recall)
	hostMadeBy          = hostCall(backendCallPrefix+"made_by", api.Host.MadeBy)
	hostTicketIssued    = hostCall(backendCallPrefix+"ticket_issued", done(api.Host.TicketIssued))
	hostLastIncarnation = hostCall(backendCallPrefix+"last_incarnation", api.Host.LastIncarnation)
	hostListRooms       = hostCall(backendCallPrefix+"list", api.Host.LiveRooms)
)

var errGone = errors.New("the room's host is gone")

// serveBackends serves the backend API, connected to this node's cluster.
func (s *server) serveBackends() {
	c := s.Cluster
	backend.Register(s.Ops, backend.Config{
		Rooms: s.Rooms, Hosts: backendHosts{s}, Store: backendStore{s}, Admin: backendAdmin{s}, Users: backendAdmin{s}, Metrics: s.Metrics,
		Now:        func() time.Time { return c.Mesh.Clock().At(time.Now()) },
		SignTicket: func(claims ticket.Claims) (string, error) { return ticket.Sign(c.Label, c.Keys.Tokens(), claims) },
		Digest: func(data []byte) []byte {
			keys := c.Keys.Tokens() // the first is the active one
			sum := sha256.Sum256(fmt.Appendf(nil, "backend %x %x", keys[:min(1, len(keys))], data))
			return sum[:]
		},
	})
}

// atID executes a command on the node with the given ID.
func atID[O, A any](ctx context.Context, s *server, c Call[O, A], id directory.NodeID, cmd O) (a A, err error) {
	n := s.Cluster.Members.View().Node(id)
	if n == nil {
		return a, &dispatch.NotSentError{Err: errGone}
	}
	return unwrap(c.at(ctx, s, n, cmd))
}

func unwrap[A any](r api.Relayed[A], err error) (A, error) { return r.V, err }

// backendHosts implements backend.Hosts.
type backendHosts struct{ s *server }

func (b backendHosts) Count() int { return len(b.s.hosts()) }

func (b backendHosts) Command(ctx context.Context, id directory.NodeID, o api.CommandOrder) ([]byte, error) {
	return atID(ctx, b.s, hostCommand, id, o)
}

func (b backendHosts) MadeBy(ctx context.Context, id directory.NodeID, o api.MadeByOrder) (bool, error) {
	return atID(ctx, b.s, hostMadeBy, id, o)
}

func (b backendHosts) TicketIssued(ctx context.Context, id directory.NodeID, o api.RoomOrder) error {
	_, err := atID(ctx, b.s, hostTicketIssued, id, o)
	return err
}

func (b backendHosts) Room(ctx context.Context, id directory.NodeID, o api.RoomOrder) (api.RoomDetail, error) {
	return atID(ctx, b.s, hostRoom, id, o)
}

func (b backendHosts) ShownState(ctx context.Context, id directory.NodeID, o api.RoomOrder) (api.ShownState, error) {
	return atID(ctx, b.s, hostShownState, id, o)
}

func (b backendHosts) ListRooms(ctx context.Context, o api.ListOrder) []dispatch.Result[api.RoomList] {
	var hosts []*directory.Node
	for _, n := range b.s.hosts() {
		if o.Kind == "" || n.Serves(o.Kind) {
			hosts = append(hosts, n)
		}
	}
	return dispatch.All(ctx, hosts, func(n *directory.Node) (api.RoomList, error) {
		return unwrap(hostListRooms.at(ctx, b.s, n, o))
	})
}

// backendStore implements backend.Store.
type backendStore struct{ s *server }

func (b backendStore) Recall(ctx context.Context, o api.CommandOrder) (api.Recalled, error) {
	return unwrap(hostRecall.atAny(ctx, b.s, o))
}

func (b backendStore) SavedRoom(ctx context.Context, o api.RoomOrder) (api.SavedDetail, error) {
	return unwrap(hostSavedRoom.atAny(ctx, b.s, o))
}

func (b backendStore) LastIncarnation(ctx context.Context, o api.RoomOrder) (api.Incarnation, error) {
	return unwrap(hostLastIncarnation.atAny(ctx, b.s, o))
}

// backendAdmin implements backend.Admin.
type backendAdmin struct{ s *server }

func (b backendAdmin) CloseRoom(ctx context.Context, o api.RoomOrder) error {
	_, err := b.s.close(ctx, o)
	return err
}

func (b backendAdmin) CheckMaintenance(kind string) *wire.Error {
	if b.s.Access == nil {
		return nil
	}
	return b.s.Access.Closed(kind)
}

func (b backendAdmin) Bans() ([]access.Ban, error) {
	if e := b.s.Access.Unknown(); e != nil {
		return nil, e
	}
	return b.s.Access.Rules().Bans(b.s.Access.Now()), nil
}

func (b backendAdmin) Ban(ctx context.Context, o api.BanOrder) (_ access.Ban, unknown bool, _ error) {
	came := time.Now()
	a, err := b.s.banAndCheck(ctx, o)
	b.s.recordCommand(ctx, came, "ban", o, err)
	return a.Ban, a.Unknown, err
}

// Unban lets the store decide whether the user is banned, because this node's copy of the rules may be stale.
func (b backendAdmin) Unban(ctx context.Context, o api.UnbanOrder) error {
	came := time.Now()
	_, err := b.s.unban(ctx, o)
	if reason.Of(err) == reason.NotBanned {
		return nil
	}
	b.s.recordCommand(ctx, came, "unban", o, err)
	return err
}

func (b backendAdmin) Notify(ctx context.Context, n api.Notice, key []byte) (int, error) {
	a, err := b.s.sendNotice(ctx, noticeCommand{Notice: n, Key: key})
	return a.Heard, err
}

func (b backendAdmin) ExportUser(ctx context.Context, o api.UserOrder) (api.UserData, error) {
	return b.s.exportUser(ctx, o)
}

func (b backendAdmin) DeleteUser(ctx context.Context, o api.UserOrder) (api.UserDeletion, error) {
	came := time.Now()
	a, err := b.s.deleteUser(ctx, o)
	b.s.recordCommand(ctx, came, "delete-user", o, err)
	return a, err
}
