package backend

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/dispatch"
	"github.com/limpet-games/limpet/internal/ops/ticket"
	"github.com/limpet-games/limpet/wire"
)

// scripted is a cluster that responds with the next entry of each list, and then keeps repeating the last one.
type scripted struct {
	Admin // nil, except for CheckMaintenance

	resolves, answers []error
	recalled          api.Recalled
	recallErr, saved  error
	epochs            []wire.Epoch // of the responses to reads
	last              api.Incarnation
	parts             []dispatch.Result[api.RoomList]

	asked  []directory.Request
	claims ticket.Claims
}

func next[T any](list *[]T) (v T) {
	if len(*list) > 0 {
		v = (*list)[0]
	}
	if len(*list) > 1 {
		*list = (*list)[1:]
	}
	return v
}

// openMux is a Mux that checks no roles.
type openMux struct{ *http.ServeMux }

func (m openMux) HandleRole(_ opshttp.Role, pattern string, h http.Handler) { m.Handle(pattern, h) }

// serve sends a request to an API that is connected to s.
func (s *scripted) serve(r *http.Request) *httptest.ResponseRecorder {
	mux, w := openMux{http.NewServeMux()}, httptest.NewRecorder()
	Register(mux, Config{Rooms: s, Hosts: s, Store: s, Admin: s, Now: time.Now, Metrics: prometheus.NewRegistry(),
		SignTicket: func(c ticket.Claims) (string, error) {
			s.claims = c
			return "signed", nil
		}})
	mux.ServeHTTP(w, r)
	return w
}

// Resolve locates the room on host-N with epoch N at its Nth call.
func (s *scripted) Resolve(_ context.Context, q directory.Request) (directory.Location, error) {
	s.asked = append(s.asked, q)
	n := len(s.asked)
	return directory.Location{Node: directory.NodeID(fmt.Sprint("host-", n)), Epoch: wire.Epoch(n)}, next(&s.resolves)
}

func (s *scripted) Forget(wire.RoomID, wire.Epoch) {}

func (s *scripted) Count() int { return 1 }

func (s *scripted) CheckMaintenance(string) *wire.Error { return nil }

func (s *scripted) Command(context.Context, directory.NodeID, api.CommandOrder) ([]byte, error) {
	return []byte("done"), next(&s.answers)
}

func (s *scripted) MadeBy(context.Context, directory.NodeID, api.MadeByOrder) (bool, error) {
	return true, next(&s.answers)
}

func (s *scripted) TicketIssued(context.Context, directory.NodeID, api.RoomOrder) error { return nil }

func (s *scripted) Room(context.Context, directory.NodeID, api.RoomOrder) (d api.RoomDetail, _ error) {
	d.Room, d.Epoch, d.Incarnation = "chat/x", next(&s.epochs), 5
	d.Members = int(d.Epoch)
	return d, nil
}

func (s *scripted) ShownState(context.Context, directory.NodeID, api.RoomOrder) (api.ShownState, error) {
	return api.ShownState{Epoch: next(&s.epochs)}, nil
}

func (s *scripted) ListRooms(context.Context, api.ListOrder) []dispatch.Result[api.RoomList] {
	return s.parts
}

func (s *scripted) Recall(context.Context, api.CommandOrder) (api.Recalled, error) {
	return s.recalled, s.recallErr
}

func (s *scripted) SavedRoom(context.Context, api.RoomOrder) (api.SavedDetail, error) {
	return api.SavedDetail{}, s.saved
}

func (s *scripted) LastIncarnation(context.Context, api.RoomOrder) (api.Incarnation, error) {
	return s.last, s.saved
}
