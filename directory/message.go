package directory

import (
	"errors"
	"fmt"

	"github.com/fxamacker/cbor/v2"

	"github.com/limpet-games/limpet/wire"
)

// Calls between nodes. Their bodies are CBOR with small integer keys. Unknown keys are ignored.
const (
	callLocate     uint8 = 0x10 // locateCall -> Location, on hosts
	callEntries    uint8 = 0x11 // entriesCall -> nothing, on hosts
	callActivate   uint8 = 0x12 // activateCall -> activateReply, on hosts
	callOpen       uint8 = 0x13 // openCall -> openReply, on hosts
	callConfirm    uint8 = 0x14 // confirmCall -> confirmReply
	callRemoved    uint8 = 0x15 // removedCall -> nothing
	callPing       uint8 = 0x16 // nothing -> nothing
	callRestarting uint8 = 0x17 // restartingCall -> nothing
	callReserve    uint8 = 0x18 // Reservation -> reserveReply, on hosts
	// callLocateMade and callMake are callLocate and callActivate for a room with settings.
	callLocateMade uint8 = 0x19
	callMake       uint8 = 0x1a
	callFindMade   uint8 = 0x1b // callLocateMade for matchmaking
	// callLocateForPlayer and callMakeForPlayer are for a player's settings, which a host trusts less than the backend's.
	callLocateForPlayer uint8 = 0x1c
	callMakeForPlayer   uint8 = 0x1d

	callList  uint8 = 0x1e // openCall -> listReply, on hosts
	callSeats uint8 = 0x1f // SeatQuery -> seatsReply, on hosts

	callLocateBatch   uint8 = 0x58 // batchCall -> batchReply, on hosts
	callActivateBatch uint8 = 0x59 // batchCall -> batchReply, on hosts
)

// Limits of calls.
const (
	maxBody     = 1 << 20 // bytes in a call or a reply
	maxBatch    = 512     // changes in one callEntries
	maxOpen     = 256     // rooms in one openReply
	maxHops     = 2       // forwards of one callLocate
	maxListHost = 1024    // hosts queried for one list; the rest count as unresponsive
)

var (
	encoding = must(cbor.EncOptions{}.EncMode())
	decoding = must(cbor.DecOptions{
		DupMapKey:        cbor.DupMapKeyEnforcedAPF,
		IndefLength:      cbor.IndefLengthForbidden,
		TagsMd:           cbor.TagsForbidden,
		MaxNestedLevels:  6,
		MaxArrayElements: 1024,
		MaxMapPairs:      64,
		UTF8:             cbor.UTF8DecodeInvalid, // one room's invalid label must not fail the whole reply
	}.DecMode())
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func (l *Location) check() error {
	if err := checkRoom(l.Room); err != nil {
		return err
	}
	if len(l.Addr) > maxAddr {
		return fmt.Errorf("address of %d bytes: want at most %d", len(l.Addr), maxAddr)
	}
	return checkNode(l.Node)
}

type locateCall struct {
	Room  wire.RoomID `cbor:"1,keyasint"`
	Mode  wire.Mode   `cbor:"2,keyasint"`
	After wire.Epoch  `cbor:"3,keyasint"`
	Not   NodeID      `cbor:"4,keyasint,omitempty"`
	Hops  uint8       `cbor:"5,keyasint"`

	Filter   *wire.Filter  `cbor:"6,keyasint,omitempty"`
	Member   wire.MemberID `cbor:"7,keyasint,omitempty"`
	NotRooms []wire.RoomID `cbor:"8,keyasint,omitempty"`

	Make  *Made `cbor:"9,keyasint,omitempty"`
	Scope Scope `cbor:"10,keyasint,omitempty"`

	Repeatable bool   `cbor:"11,keyasint,omitempty"`
	User       string `cbor:"12,keyasint,omitempty"`
	Reclaim    bool   `cbor:"13,keyasint,omitempty"`
}

func newLocateCall(q *Request, hops uint8) locateCall {
	c := locateCall{Room: q.Room, Mode: q.Mode, After: q.After, Not: q.Not, Hops: hops, Make: q.Make}
	if q.Mode == wire.ModeAny {
		c.Member, c.NotRooms, c.Scope = q.Member, q.NotRooms, q.Scope
		c.Repeatable, c.User, c.Reclaim = q.Repeatable, q.User, q.Reclaim
		if !q.Filter.IsZero() {
			c.Filter = &q.Filter
		}
	} else if q.Make != nil && q.Filter.Build != "" {
		c.Filter = &wire.Filter{Build: q.Filter.Build}
	}
	return c
}

func (c *locateCall) request() Request {
	q := Request{Room: c.Room, Mode: c.Mode, After: c.After, Not: c.Not, Member: c.Member, NotRooms: c.NotRooms,
		Make: c.Make, Scope: c.Scope, Repeatable: c.Repeatable, User: c.User, Reclaim: c.Reclaim}
	if c.Filter != nil {
		q.Filter = *c.Filter
	}
	return q
}

func (c *locateCall) check() error {
	if c.Not != "" {
		if err := checkNode(c.Not); err != nil {
			return err
		}
	}
	q := c.request()
	return q.check()
}

// check validates a request.
func (q *Request) check() error {
	if len(q.NotRooms) > MaxNotRooms {
		return fmt.Errorf("%d rooms to skip: want at most %d", len(q.NotRooms), MaxNotRooms)
	}
	if err := q.Filter.Check(); err != nil {
		return err
	}
	if err := checkUser(q.User); err != nil {
		return err
	}
	if err := q.Make.check(q.Mode); err != nil {
		return err
	}
	if q.Make != nil && q.Mode == wire.ModeAny {
		return checkRoom(q.Room)
	}
	return checkRequest(q.Room, q.Mode)
}

// checkRequest validates a request's room and mode.
func checkRequest(room wire.RoomID, mode wire.Mode) error {
	if mode > wire.ModeAny {
		return fmt.Errorf("mode %d: want 0 to %d", mode, wire.ModeAny)
	}
	if mode == wire.ModeAny {
		return wire.CheckKind(room.Kind())
	}
	return checkRoom(room)
}

// change adds a room's location, or removes it if Gone is set.
type change struct {
	Location
	Gone bool `cbor:"6,keyasint,omitempty"`
}

type entriesCall struct {
	Changes []change `cbor:"1,keyasint"`
}

func (c *entriesCall) check() error {
	if len(c.Changes) > maxBatch {
		return fmt.Errorf("%d changes: want at most %d", len(c.Changes), maxBatch)
	}
	for i := range c.Changes {
		if err := c.Changes[i].check(); err != nil {
			return fmt.Errorf("change %d: %w", i, err)
		}
	}
	return nil
}

type activateCall struct {
	Room  wire.RoomID `cbor:"1,keyasint"`
	Mode  wire.Mode   `cbor:"2,keyasint"`
	Floor wire.Epoch  `cbor:"3,keyasint"`
	Made  *Made       `cbor:"4,keyasint,omitempty"`
}

func (c *activateCall) check() error {
	if c.Mode > wire.ModeJoinOrCreate {
		return fmt.Errorf("mode %d: want 0 to %d", c.Mode, wire.ModeJoinOrCreate)
	}
	if err := c.Made.check(c.Mode); err != nil {
		return err
	}
	return checkRoom(c.Room)
}

func (m *Made) check(mode wire.Mode) error {
	if m == nil {
		return nil
	}
	if mode == wire.ModeJoin {
		return fmt.Errorf("labels or settings with mode %d: want a mode that creates the room", mode)
	}
	if len(m.Settings) > wire.MaxPayload {
		return fmt.Errorf("settings of %d bytes: want at most %d", len(m.Settings), wire.MaxPayload)
	}
	if m.By != "" {
		if err := checkNode(m.By); err != nil {
			return err
		}
	}
	return wire.CheckLabels(m.Labels)
}

// activateReply holds either a location or a holder. Other errors are sent as errors.
type activateReply struct {
	At   *Location      `cbor:"1,keyasint,omitempty"`
	Held *HeldElsewhere `cbor:"2,keyasint,omitempty"`
}

func (r *activateReply) check() error {
	switch {
	case r.At != nil:
		return r.At.check()
	case r.Held != nil:
		return checkNode(r.Held.Node)
	}
	return fmt.Errorf("reply has neither a location nor a holder")
}

type openCall struct {
	Kind string `cbor:"1,keyasint"`
	Most int    `cbor:"2,keyasint"`

	Filter wire.Filter `cbor:"3,keyasint"`
	ByName bool        `cbor:"4,keyasint,omitempty"` // a page in name order, starting after After
	After  string      `cbor:"5,keyasint,omitempty"`
	Away   bool        `cbor:"6,keyasint,omitempty"` // asks for openReply.Away
}

func (c *openCall) check() error {
	if c.Most < 0 || c.Most > maxOpen {
		return fmt.Errorf("limit of %d rooms: want 0 to %d", c.Most, maxOpen)
	}
	if len(c.After) > wire.MaxRoomNameLen {
		return fmt.Errorf("page cursor of %d bytes is too long", len(c.After))
	}
	if err := c.Filter.Check(); err != nil {
		return err
	}
	return wire.CheckKind(c.Kind)
}

type openReply struct {
	Rooms []OpenRoom `cbor:"1,keyasint"`
	More  bool       `cbor:"2,keyasint,omitempty"`
	Has   uint64     `cbor:"3,keyasint,omitempty"` // the host's total number of rooms
	Away  []byte     `cbor:"4,keyasint,omitempty"` // sorted results of hashUser for the pool's held seats, also in closed rooms
}

func (r *openReply) check() error {
	if len(r.Away)%userHashSize != 0 || len(r.Away) > maxAwayUsers*userHashSize {
		return fmt.Errorf("list of users has %d bytes: want at most %d hashes of %d", len(r.Away), maxAwayUsers, userHashSize)
	}
	if len(r.Rooms) > maxOpen {
		return fmt.Errorf("%d rooms: want at most %d", len(r.Rooms), maxOpen)
	}
	for i := range r.Rooms {
		if err := r.Rooms[i].check(); err != nil {
			return fmt.Errorf("room %d: %w", i, err)
		}
	}
	return nil
}

func (o *OpenRoom) check() error {
	if err := checkRoom(o.Room); err != nil {
		return err
	}
	if o.Members < 0 || o.Max < 0 || o.Reserved < 0 {
		return fmt.Errorf("room with %d members of %d, %d reserved", o.Members, o.Max, o.Reserved)
	}
	return wire.CheckLabels(o.Labels)
}

func (c *Reservation) check() error {
	if c.Member == 0 {
		return errors.New("reservation has no member ID")
	}
	if err := c.Filter.Check(); err != nil {
		return err
	}
	return checkRoom(c.Room)
}

// reserveReply describes the room after the reservation; Room is nil if the room is not on the host. Refused is the
// reason why no seat was reserved, or 0.
type reserveReply struct {
	Room    *OpenRoom `cbor:"1,keyasint,omitempty"`
	Refused wire.Code `cbor:"2,keyasint,omitempty"`
	Text    string    `cbor:"3,keyasint,omitempty"`
}

func (r *reserveReply) check() error {
	if r.Room == nil {
		if r.Refused == 0 {
			return errors.New("reply has neither a room nor an error code")
		}
		return nil
	}
	return r.Room.check()
}

type confirmCall struct {
	Node NodeID `cbor:"1,keyasint"`
	Addr string `cbor:"2,keyasint"`
}

func (c *confirmCall) check() error {
	if len(c.Addr) > maxAddr {
		return fmt.Errorf("address of %d bytes: want at most %d", len(c.Addr), maxAddr)
	}
	return checkNode(c.Node)
}

type confirmReply struct {
	Gone bool `cbor:"1,keyasint"`
}

func (*confirmReply) check() error { return nil }

type removedCall struct {
	Node NodeID `cbor:"1,keyasint"`
}

func (c *removedCall) check() error { return checkNode(c.Node) }

func checkRoom(room wire.RoomID) error {
	_, err := wire.ParseRoom(string(room))
	return err
}

func checkNode(id NodeID) error {
	if len(id) > maxNodeID {
		return fmt.Errorf("node ID of %d bytes: want at most %d", len(id), maxNodeID)
	}
	_, err := ParseNodeID(string(id))
	return err
}

func encode(v any) []byte { return must(encoding.Marshal(v)) }

// checked is a body that can validate itself.
type checked[T any] interface {
	*T
	check() error
}

// decode decodes and validates a body. Errors are *wire.Error.
func decode[T any, P checked[T]](body []byte) (T, error) {
	var v, zero T
	if len(body) > maxBody {
		return zero, wire.Refuse(wire.CodeTooBig, fmt.Sprintf("directory message of %d bytes: want at most %d", len(body), maxBody))
	}
	err := decoding.Unmarshal(body, &v)
	if err == nil {
		err = P(&v).check()
	}
	if err != nil {
		return zero, wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("%T: %v", v, err))
	}
	return v, nil
}

// decodeReply is decode for a reply. An invalid reply is the remote node's fault, not the caller's.
func decodeReply[T any, P checked[T]](body []byte) (T, error) {
	v, err := decode[T, P](body)
	if err != nil {
		err = wire.Refuse(wire.CodeUnavailable, "invalid reply: "+err.Error())
	}
	return v, err
}
