package backend

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/dispatch"
	"github.com/limpet-games/limpet/wire"
)

// The endpoints for individual rooms.
var (
	_ = handle("POST /rooms", http.StatusCreated, (*server).createRoom, wire.CodeUnknownKind, wire.CodeRoomExists,
		wire.CodeRefused, wire.CodeTooBig)
	_ = handle("GET /rooms/{kind}/{name}", http.StatusOK, (*server).getRoom, wire.CodeNoRoom)
	_ = handle("DELETE /rooms/{kind}/{name}", http.StatusNoContent, (*server).closeRoom, wire.CodeNoRoom)
)

// NewRoom is the request to create a room.
type NewRoom struct {
	Kind     string            `json:"kind"`
	Name     string            `json:"name,omitempty"` // random if empty
	Labels   map[string]string `json:"labels,omitempty"`
	Settings json.RawMessage   `json:"settings,omitempty"` // for the handler's Configure
	Public   bool              `json:"public,omitempty"`   // lists and quick play offer the room
}

// Room summarizes a room.
type Room struct {
	Kind      string            `json:"kind"`
	Name      string            `json:"name"`
	Members   int               `json:"members"`
	Connected int               `json:"connected"`
	Max       int               `json:"max"`
	Open      bool              `json:"open"`
	Labels    map[string]string `json:"labels"`
}

// RoomDetail describes a room, its members and its shared state.
type RoomDetail struct {
	Room
	Roll  []Member        `json:"roll"`  // the first 500 members
	State json.RawMessage `json:"state"` // as all members see it; null if the room has no shared state
}

// Member is a member of a room.
type Member struct {
	Member    uint64 `json:"member"`
	User      string `json:"user"`
	Connected bool   `json:"connected"`
}

// CloseRoom is the request to close a room.
type CloseRoom struct {
	Reason string `json:"reason"`
}

func toRoom(i *api.RoomInfo) Room {
	r := Room{Kind: i.Room.Kind(), Name: i.Room.Name(), Members: i.Members, Connected: i.Connected, Max: i.Max,
		Open: i.Open, Labels: i.Labels}
	if r.Labels == nil {
		r.Labels = map[string]string{}
	}
	return r
}

// roomIn returns the room that a request's path names.
func (s *server) roomIn(r *http.Request) (wire.RoomID, error) {
	name, err := s.readName(r.Context(), r.PathValue("kind"), r.PathValue("name"))
	if err != nil {
		return "", err
	}
	room, err := wire.ParseRoom(r.PathValue("kind") + "/" + name)
	if err != nil {
		return "", wire.Refuse(wire.CodeBadRequest, err.Error())
	}
	return room, nil
}

// createRoom creates a room. The room records the request's ID, so a retry after a lost response or a host crash can be
// distinguished from a name that was already taken.
func (s *server) createRoom(r *http.Request, q NewRoom) (a Room, err error) {
	id, keyed, err := requestID(r, q.Kind+"/"+q.Name)
	if err != nil {
		return a, err
	}
	c := creation{id: id, keyed: keyed, isUnnamed: q.Name == ""}
	if !c.isUnnamed {
		if q.Name, err = s.readName(r.Context(), q.Kind, q.Name); err != nil {
			return a, err
		}
		return s.createNamed(r, q, c)
	}
	hasCodes, err := s.hasCodes(r.Context(), q.Kind)
	if err != nil {
		return a, err
	}
	if !hasCodes {
		q.Name = roomName(id)
		return s.createNamed(r, q, c)
	}
	for n := range maxCodes {
		q.Name = s.code(id, n)
		if a, err = s.createNamed(r, q, c); !hasCode(err, wire.CodeRoomExists) {
			break
		}
	}
	return a, err
}

// creation describes a request to create a room.
type creation struct {
	id        wire.Instance
	keyed     bool // it has an Idempotency-Key
	isUnnamed bool // it has left the name to the server
}

func (s *server) createNamed(r *http.Request, q NewRoom, c creation) (a Room, err error) {
	opshttp.AuditAbout(r.Context(), q.Kind+"/"+q.Name)
	room, err := wire.ParseRoom(q.Kind + "/" + q.Name)
	if err == nil {
		err = wire.CheckLabels(q.Labels)
	}
	if err == nil && (q.Name == "." || q.Name == "..") {
		err = fmt.Errorf("room name %q: HTTP clients remove it from a URL's path", q.Name)
	}
	if err != nil {
		return a, wire.Refuse(wire.CodeBadRequest, err.Error())
	}
	if len(q.Settings) > wire.MaxPayload {
		return a, wire.Refuse(wire.CodeTooBig, fmt.Sprintf("settings of %d bytes: want at most %d", len(q.Settings),
			wire.MaxPayload))
	}
	if e := s.Admin.CheckMaintenance(q.Kind); e != nil {
		return a, e
	}
	ctx := r.Context()
	var first api.Recalled
	if c.keyed { // the room that this request created may have closed since
		if first, err = s.recall(ctx, api.CommandOrder{Room: string(room), ID: c.id[:], Keyed: true, Data: q.Settings}); err != nil {
			return a, err
		}
		if first.Code != wire.CodeNone {
			return a, wire.Refuse(first.Code, first.Text)
		}
	}
	if !first.Found {
		made := directory.Made{Labels: q.Labels, Settings: q.Settings, ID: c.id, RandomName: c.isUnnamed, Public: q.Public}
		if err := s.create(ctx, room, made); err != nil {
			return a, err
		}
	}
	d, err := s.detail(ctx, room)
	if err != nil { // the room was created regardless
		d.RoomInfo = api.RoomInfo{Room: room, Labels: q.Labels}
	}
	return toRoom(&d.RoomInfo), nil
}

// create creates a room, unless the same request already has.
func (s *server) create(ctx context.Context, room wire.RoomID, made directory.Made) error {
	hadHosts := s.Hosts.Count() > 0
	find := directory.Request{Room: room, Mode: wire.ModeJoinOrCreate, Make: &made}
	cmd := api.MadeByOrder{Room: string(room), Request: made.ID[:], Compare: true, Settings: made.Settings}
	mine, err := atRoom(ctx, s.Rooms, find, s.Hosts.MadeBy, cmd, true, new(dispatch.Delivery))
	if hasCode(err, wire.CodeStateLost) { // only a request that cannot join replaces a lost room
		_, err = s.Rooms.Resolve(ctx, directory.Request{Room: room, Mode: wire.ModeCreate, Make: &made})
		if err == nil || hasCode(err, wire.CodeRoomExists) {
			mine, err = atRoom(ctx, s.Rooms, find, s.Hosts.MadeBy, cmd, true, new(dispatch.Delivery))
		}
	}
	switch {
	case err == nil && !mine:
		return wire.Refuse(wire.CodeRoomExists, "room already exists: "+string(room))
	case err == nil, !dispatch.IsUnavailable(err), !hadHosts && s.Hosts.Count() == 0:
		return err
	}
	// The directory does not report how far its attempts got. Only the store can prove that no room was created.
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	_, missing := s.Store.SavedRoom(ctx, api.RoomOrder{Room: string(room)})
	sent := dispatch.Delivery{Unknown: !dispatch.IsNoRoom(missing)}
	return sent.Outcome(err)
}

func hasCode(err error, code wire.Code) bool { return err != nil && wire.CodeOf(err).Code == code }

// roomName derives a name of 12 base32 characters, like those that matchmaking generates.
func roomName(id wire.Instance) string {
	const letters = "abcdefghijklmnopqrstuvwxyz234567"
	name := make([]byte, 12)
	for i := range name {
		name[i] = letters[id[i]&31]
	}
	return string(name)
}

func (s *server) detail(ctx context.Context, room wire.RoomID) (api.RoomDetail, error) {
	find := directory.Request{Room: room, Mode: wire.ModeJoin}
	return atRoom(ctx, s.Rooms, find, s.Hosts.Room, api.RoomOrder{Room: string(room)}, true, new(dispatch.Delivery))
}

// read returns a room's details and shared state. The host returns the state only once it is durable, which also covers
// the details that the same instance returned before. If the instance changed in between, read starts over.
func (s *server) read(ctx context.Context, room wire.RoomID) (api.RoomDetail, api.ShownState, error) {
	find := directory.Request{Room: room, Mode: wire.ModeJoin}
	for {
		d, err := s.detail(ctx, room)
		if err != nil {
			return api.RoomDetail{}, api.ShownState{}, err
		}
		shown, err := atRoom(ctx, s.Rooms, find, s.Hosts.ShownState, api.RoomOrder{Room: string(room)}, true, new(dispatch.Delivery))
		if err != nil || shown.Epoch == 0 || shown.Epoch == d.Epoch {
			return d, shown, err
		}
	}
}

func (s *server) getRoom(r *http.Request, _ Nothing) (a RoomDetail, err error) {
	room, err := s.roomIn(r)
	if err != nil {
		return a, err
	}
	d, shown, err := s.read(r.Context(), room)
	if err != nil {
		return a, err
	}
	a = RoomDetail{Room: toRoom(&d.RoomInfo), Roll: []Member{}, State: json.RawMessage("null")}
	for _, m := range d.Roll {
		a.Roll = append(a.Roll, Member{Member: uint64(m.ID), User: m.User, Connected: m.Connected})
	}
	if len(shown.State) > 0 {
		var c statesync.Client
		if err := c.Take(shown.State); err != nil {
			return a, wire.Refuse(wire.CodeUnavailable, err.Error())
		}
		a.State = c.AppendJSON(nil)
	}
	return a, nil
}

func (s *server) closeRoom(r *http.Request, q CloseRoom) (Nothing, error) {
	room, err := s.roomIn(r)
	if err == nil {
		err = s.Admin.CloseRoom(r.Context(), api.RoomOrder{Room: string(room), Reason: q.Reason})
	}
	return Nothing{}, err
}
