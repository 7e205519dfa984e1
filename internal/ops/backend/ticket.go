package backend

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/dispatch"
	"github.com/limpet-games/limpet/internal/ops/ticket"
	"github.com/limpet-games/limpet/wire"
)

// The endpoint that issues a ticket, which lets a named player join a room.
var _ = handle("POST /rooms/{kind}/{name}/tickets", http.StatusCreated, (*server).issueTicket, wire.CodeTooBig)

// Lifetimes of tickets.
const (
	defaultTicketTTL = 5 * time.Minute
	maxTicketTTL     = 24 * time.Hour
)

// NewTicket is the request for a ticket.
type NewTicket struct {
	User string          `json:"user"`
	Seat string          `json:"seat,omitempty"` // a seat reserved for this user
	Data json.RawMessage `json:"data,omitempty"` // for the room's code, in Member.Claims
	For  integer         `json:"valid_for,omitempty"`
}

// Ticket is the response to NewTicket.
type Ticket struct {
	Ticket  string    `json:"ticket"`
	Kind    string    `json:"kind"`
	Name    string    `json:"name"`
	Expires time.Time `json:"expires"` // deadline for joining; a member can still reconnect later
}

func (s *server) issueTicket(r *http.Request, q NewTicket) (t Ticket, err error) {
	opshttp.AuditAbout(r.Context(), q.User)
	room, err := s.roomIn(r)
	if err != nil {
		return t, err
	}
	within := time.Duration(q.For) * time.Second
	if q.For == 0 {
		within = defaultTicketTTL
	}
	switch {
	case q.User == "" || !isText(q.User, wire.MaxUserLen):
		return t, wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("user: want 1 to %d bytes of text", wire.MaxUserLen))
	case !isText(q.Seat, ticket.MaxSeat):
		return t, wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("seat: want at most %d bytes of text", ticket.MaxSeat))
	case within < time.Second || within > maxTicketTTL:
		return t, wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("valid_for: want 1 to %d seconds", int(maxTicketTTL.Seconds())))
	}
	t = Ticket{Kind: room.Kind(), Name: room.Name(), Expires: s.Now().Add(within).UTC().Truncate(time.Second)}
	claims := ticket.Claims{User: q.User, Expires: t.Expires.Unix(), Data: q.Data,
		Limpet: ticket.Grant{Rooms: []string{string(room)}, Seat: q.Seat}}
	claims.Limpet.Incarnation, claims.Limpet.After = s.ticketIncarnation(r.Context(), room)
	if t.Ticket, err = s.SignTicket(claims); err == nil && claims.Limpet.Incarnation != 0 {
		err = s.tellRoom(r.Context(), room)
	}
	return t, err
}

// tellRoom closes a room to those without a ticket, before anybody can learn its name from one.
func (s *server) tellRoom(ctx context.Context, room wire.RoomID) error {
	tell := func(ctx context.Context, at directory.NodeID, o api.RoomOrder) (Nothing, error) {
		return Nothing{}, s.Hosts.TicketIssued(ctx, at, o)
	}
	find := directory.Request{Room: room, Mode: wire.ModeJoin}
	_, err := atRoom(ctx, s.Rooms, find, tell, api.RoomOrder{Room: string(room)}, true, new(dispatch.Delivery))
	if err == nil || dispatch.IsNoRoom(err) { // the ticket has ended with its room
		return nil
	}
	return noEffect(err)
}

// ticketIncarnation returns the Incarnation and After of a ticket.Grant. If the cluster does not respond, the ticket is
// still issued, but can create a room only under a name that was never used.
func (s *server) ticketIncarnation(ctx context.Context, room wire.RoomID) (incarnation, after wire.Incarnation) {
	const none = 1 // below every incarnation
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	d, err := s.detail(ctx, room)
	if err == nil {
		return d.Incarnation, 0
	}
	if !dispatch.IsNoRoom(err) {
		return 0, none
	}
	last, err := s.Store.LastIncarnation(ctx, api.RoomOrder{Room: string(room)})
	switch {
	case err != nil || last.Incarnation == 0:
		return 0, none
	case last.Ended:
		return 0, last.Incarnation
	}
	return last.Incarnation, 0 // created just now
}

// isText reports whether s is valid UTF-8 of at most most bytes, without control characters.
func isText(s string, most int) bool {
	return len(s) <= most && utf8.ValidString(s) && !strings.ContainsFunc(s, unicode.IsControl)
}
