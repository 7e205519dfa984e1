package transfer

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/membership"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// Member is a member in transit between two rooms. It is part of the checkpoint
// format.
type Member struct {
	_    struct{} `cbor:",toarray"`
	ID   wire.MemberID
	Stay membership.Number // in the target; final once the target has responded
	Seat string            // named in its token
	Data []byte            // for Join
}

// Redirect sends the clients of departed members to their next room. The
// exported fields are part of the checkpoint format.
type Redirect struct {
	Room        wire.RoomID       `cbor:"1,keyasint"`
	Labels      map[string]string `cbor:"2,keyasint,omitempty"`
	Settings    []byte            `cbor:"6,keyasint,omitempty"`
	Members     []Member          `cbor:"3,keyasint"`           // those that have not arrived yet
	Incarnation wire.Incarnation  `cbor:"4,keyasint,omitempty"` // as in SeatRequest
	Epoch       wire.Epoch        `cbor:"5,keyasint,omitempty"` // of the target's latest response
	At          int64             `cbor:"7,keyasint,omitempty"` // time of the transfer, in Unix nanoseconds
	Departed    []LastInputs      `cbor:"8,keyasint,omitempty"`
	Joined      bool              `cbor:"9,keyasint,omitempty"`  // it is for rooms.Transfer, and only redirects clients
	Group       uint64            `cbor:"10,keyasint,omitempty"` // in a closed room, the group whose outcome it waits for
	LeftIn      wire.Epoch        `cbor:"11,keyasint,omitempty"` // as in stay.Facts
	Author      compat.ID         `cbor:"12,keyasint,omitempty"` // as in SeatRequest
	Spectators  bool              `cbor:"13,keyasint,omitempty"` // as in rooms.To, until TakeSequel
	ForOwner    bool              `cbor:"64,keyasint,omitempty"` // as in SeatRequest

	promise    commit.Promise // must be durable before the first request
	answered   commit.Promise // must be durable before the redirect opens
	open       bool           // clients are being redirected
	restored   bool           // an earlier instance of the room started the redirect
	asked      time.Time      // time of the last request
	renewed    time.Time      // when the target last renewed the seats
	rejectedAt time.Time      // start of a series of possibly transient rejections
	asking     bool           // a request is in flight
	next       time.Time      // time of the next request
	pause      time.Duration  // current backoff
}

// Member returns the member with the given ID, or nil.
func (t *Redirect) Member(id wire.MemberID) *Member {
	for i := range t.Members {
		if t.Members[i].ID == id {
			return &t.Members[i]
		}
	}
	return nil
}

func (t *Redirect) ids() []wire.MemberID {
	ids := make([]wire.MemberID, len(t.Members))
	for i, g := range t.Members {
		ids[i] = g.ID
	}
	return ids
}

// accept applies the target's first response.
func (t *Redirect) accept(a SeatResponse) {
	t.Incarnation, t.Members = a.Incarnation, slices.Clone(t.Members)
	for i := range t.Members {
		if g := &t.Members[i]; !slices.Contains(a.Come, g.ID) {
			g.Stay = max(g.Stay, a.Stay)
		}
	}
}

func (t *Redirect) remove(ids []wire.MemberID) {
	// Clone the list: a request in flight still refers to it.
	t.Members = slices.DeleteFunc(slices.Clone(t.Members), func(g Member) bool { return slices.Contains(ids, g.ID) })
	t.Departed = slices.DeleteFunc(t.Departed, func(x LastInputs) bool { return slices.Contains(ids, x.ID) })
}

// LastInputs records a transferred member whose client may be missing an
// ack or responses. It is part of the checkpoint format.
type LastInputs struct {
	_        struct{} `cbor:",toarray"`
	ID       wire.MemberID
	Instance []byte
	Applied  wire.Input
	Count    uint64
}

// text returns the kick reason shown by clients that do not support transfers.
func (t *Redirect) text() string { return "the game continues in " + string(t.Room) }

// AppendLeft appends the frame that redirects a member's connection to the
// target.
func (t *Redirect) AppendLeft(b []byte, w peer.Who) []byte {
	return t.to(w.Member).Append(peer.AppendLeft(b, w, wire.CodeKicked, t.text()))
}

func (t *Redirect) to(id wire.MemberID) peer.Led {
	return peer.Led{Room: t.Room, Incarnation: t.Incarnation, Epoch: t.Epoch, Generation: t.Member(id).Stay.FirstGeneration()}
}

// Open reports whether clients are being redirected.
func (t *Redirect) Open() bool { return t.open }

// AppendRefused appends the frame that redirects an attach to the target.
func (t *Redirect) AppendRefused(b []byte, w peer.Who) []byte {
	return t.to(w.Member).Append(peer.AppendRefused(b, w, wire.Refuse(wire.CodeKicked, t.text())))
}

// NewRedirect returns a redirect from the room source, without members.
func NewRedirect(now time.Time, source wire.RoomID, to rooms.To, settings []byte) (*Redirect, error) {
	t := &Redirect{Room: wire.Room(to.Kind, to.Name), Labels: maps.Clone(to.Labels), Settings: slices.Clone(settings), At: now.UnixNano()}
	t.Spectators = to.Spectators
	if _, err := wire.ParseRoom(string(t.Room)); err != nil {
		return nil, err
	}
	if err := wire.CheckLabels(to.Labels); err != nil {
		return nil, err
	}
	if len(t.Settings) > MaxSettings {
		return nil, fmt.Errorf("settings of %d bytes: want at most %d", len(t.Settings), MaxSettings)
	}
	if t.Room == source {
		return nil, errors.New("cannot transfer members to their own room")
	}
	return t, nil
}
