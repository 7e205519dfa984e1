package admin

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/dispatch"
	"github.com/limpet-games/limpet/wire"
)

// ExportUser returns all data of a user. It fails unless that is complete.
var ExportUser = dataRoute(opshttp.RoleDrain, "export-user", (*server).exportUser)

var hostUserRooms = dataCall("user_rooms", api.Data.UserRooms)

func checkUser(user string) error {
	if user == "" || len(user) > wire.MaxUserLen {
		return wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("user of %d bytes: want 1 to %d", len(user), wire.MaxUserLen))
	}
	return nil
}

// allReached returns an error unless all nodes have responded.
func allReached(r api.Reached) error {
	if len(r.Missing) > 0 {
		return wire.Refuse(wire.CodeUnavailable, fmt.Sprintf("no response from %s: %s", r.Missing[0].Node, r.Missing[0].Why))
	}
	if r.Asked == 0 {
		return wire.Refuse(wire.CodeUnavailable, "no room host is known")
	}
	return nil
}

// userRooms are the rooms that may have a user's data.
type userRooms struct {
	own                 []api.UserRoom
	deleting, exporting []string // global rooms with a route for that
	seating             []string // kinds whose seats belong to users
}

// userRooms asks all hosts for them.
func (s *server) userRooms(ctx context.Context, user string) (all userRooms, err error) {
	byName := map[string]api.UserRoom{}
	asked := reached(atAll(ctx, s, hostUserRooms, s.hosts(), api.UserOrder{User: user}), func(one *api.Relayed[[]api.UserRoom]) {
		for _, r := range one.V {
			was := byName[r.Room]
			byName[r.Room] = api.UserRoom{Room: r.Room, Own: r.Own, Deletes: r.Deletes || was.Deletes, Exports: r.Exports || was.Exports, Seats: r.Seats}
		}
	})
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		r := byName[name]
		if r.Own {
			all.own = append(all.own, r)
			continue
		}
		if r.Seats {
			all.seating = append(all.seating, name)
		}
		if r.Deletes {
			all.deleting = append(all.deleting, name)
		}
		if r.Exports {
			all.exporting = append(all.exporting, name)
		}
	}
	return all, allReached(asked)
}

// toldAtOnce limits the rooms that tellAll waits for.
const toldAtOnce = 16

// tellAll calls tellAbout for several rooms, and then done with each response. It returns the first error.
func (s *server) tellAll(ctx context.Context, rooms []string, command, user string, done func(room string, response []byte)) (first error) {
	responses, errs := make([][]byte, len(rooms)), make([]error, len(rooms))
	var g errgroup.Group
	g.SetLimit(toldAtOnce)
	for i, room := range rooms {
		g.Go(func() error {
			responses[i], errs[i] = s.tellAbout(ctx, room, command, user)
			return nil
		})
	}
	_ = g.Wait() // the errors are in errs
	for i, room := range rooms {
		if errs[i] == nil {
			done(room, responses[i])
		} else if first == nil {
			first = inRoom(room, errs[i])
		}
	}
	return first
}

// tellAbout sends a room the command rooms.UserDeleted or rooms.UserExport.
func (s *server) tellAbout(ctx context.Context, room, command, user string) ([]byte, error) {
	data, err := json.Marshal(struct {
		Type string `json:"type"`
		User string
	}{command, user})
	if err != nil {
		return nil, err
	}
	var id wire.Instance
	rand.Read(id[:])
	return atStarted(ctx, s, hostCommand, room, api.CommandOrder{Room: room, ID: id[:], Data: data})
}

// inRoom adds a room's name to an error, and keeps its code.
func inRoom(room string, err error) error {
	e := wire.CodeOf(err)
	return &wire.Error{Code: e.Code, RetryMS: e.RetryMS, Text: room + ": " + e.Text}
}

func (s *server) exportUser(ctx context.Context, o api.UserOrder) (a api.UserData, err error) {
	came := time.Now()
	defer func() {
		opshttp.AuditAbout(ctx, o.User)
		s.recordCommand(ctx, came, "export-user", o, err)
	}()
	if err := checkUser(o.User); err != nil {
		return a, err
	}
	if a, err = s.collectUser(ctx, o.User); err != nil {
		return a, err
	}
	if a.Unknown = a.Unknown && s.isAbsent(ctx, o.User); !a.Unknown {
		return a, nil
	}
	a.Deleted, err = unwrap(hostWasDeleted.atAny(ctx, s, o))
	return a, err
}

// collectUser returns all data of a user, or an error. Its Unknown does not consider whether the user is online.
func (s *server) collectUser(ctx context.Context, user string) (a api.UserData, err error) {
	all, err := s.userRooms(ctx, user)
	if err != nil {
		return a, err
	}
	a = api.UserData{User: user, Exported: time.Now().UTC(), Rooms: map[string]json.RawMessage{}, Global: map[string]json.RawMessage{}}
	for _, r := range all.own {
		if state, err := s.exportState(ctx, api.ExportOrder{Room: r.Room}); err == nil {
			a.Rooms[r.Room] = state.State
		} else if !dispatch.IsNoRoom(err) && reason.Of(err) != reason.NoState {
			return api.UserData{}, inRoom(r.Room, err)
		}
	}
	err = s.tellAll(ctx, all.exporting, "UserExport", user, func(room string, response []byte) {
		if len(response) > 0 && string(response) != "null" {
			a.Global[room] = response
		}
	})
	if err != nil {
		return api.UserData{}, err
	}
	events := s.collectEvents(ctx, api.EventsOrder{Period: api.Period{Within: history.Keep.Seconds()}, User: user, Most: maxEvents}, nil)
	a.History = slices.DeleteFunc(append([]api.Event{}, events.Events...), func(e api.Event) bool { return e.User != user })
	played := slices.ContainsFunc(a.History, func(e api.Event) bool { return e.What != history.Order })
	a.Unknown = len(a.Rooms)+len(a.Global) == 0 && !played
	return a, allReached(api.Reached{Asked: events.Asked, Missing: events.Missing})
}
