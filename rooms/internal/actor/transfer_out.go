package actor

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/commit"
	"github.com/limpet-games/limpet/rooms/internal/deadline"
	"github.com/limpet-games/limpet/wire"
)

// Timing and limits of transfers.
const (
	minSeatPoll      = 250 * time.Millisecond // initial interval between seat requests
	maxSeatPoll      = 2 * time.Second        // maximum interval between seat requests
	seatFreshness    = time.Second            // a transfer opens only if its seats were renewed within this time, or Grace/8 if that is longer
	rejectionTimeout = 30 * time.Second       // after this, a possibly transient rejection is final
	maxTransferData  = 128 << 10              // bytes in all transfers of a room
	maxSettings      = 16 << 10
)

// SeatRequest asks another room to reserve seats for guests.
type SeatRequest struct {
	// ID is the same for all requests that one event causes for one target. Older
	// hosts leave it zero.
	ID       wire.Instance
	Room     wire.RoomID
	Labels   map[string]string // Labels and Settings apply if the target is created
	Settings []byte
	// Incarnation is 0 until the target has responded. After that, only this
	// incarnation may respond, and the request reserves no new seats.
	Incarnation wire.Incarnation
	Epoch       wire.Epoch    // of the latest response; earlier instances are stale
	Hold        time.Duration // minimum time to hold the seats
	Renew       bool          // the transfer is not open yet, so Hold restarts
	Joined      bool          // the guests have joined with an offer; see Room.followed
	Guests      []Guest
	ForOwner    bool // Room has the name of a guest's own room, which matters if its kind is per user

	transfer *transfer
}

// SeatResponse is the target's response to a seat request.
type SeatResponse struct {
	Incarnation wire.Incarnation `cbor:"1,keyasint"`
	Epoch       wire.Epoch       `cbor:"2,keyasint"`
	Come        []wire.MemberID  `cbor:"3,keyasint,omitempty"` // guests that have arrived, or whose seats have expired
	Refused     []Refusal        `cbor:"4,keyasint,omitempty"`
	Gen         wire.Generation  `cbor:"5,keyasint,omitempty"` // lowest generation with which the other guests may arrive
}

// Refusal identifies a guest that the target rejects.
type Refusal struct {
	_    struct{} `cbor:",toarray"`
	ID   wire.MemberID
	Text string
}

// transfer is one call of Lead and its progress. The exported fields are part
// of the checkpoint format.
type transfer struct {
	Room        wire.RoomID       `cbor:"1,keyasint"`
	Labels      map[string]string `cbor:"2,keyasint,omitempty"`
	Settings    []byte            `cbor:"6,keyasint,omitempty"`
	Guests      []Guest           `cbor:"3,keyasint"`           // those that have not arrived yet
	Incarnation wire.Incarnation  `cbor:"4,keyasint,omitempty"` // as in SeatRequest
	Epoch       wire.Epoch        `cbor:"5,keyasint,omitempty"` // of the target's latest response
	At          int64             `cbor:"7,keyasint,omitempty"` // time of Lead, in Unix nanoseconds
	Departed    []departedInputs  `cbor:"8,keyasint,omitempty"`
	Joined      bool              `cbor:"9,keyasint,omitempty"`  // it is for rooms.Transfer, and only redirects clients
	Transit     uint64            `cbor:"10,keyasint,omitempty"` // in a closed room, the transit whose outcome it waits for
	ForOwner    bool              `cbor:"64,keyasint,omitempty"` // as in SeatRequest

	promise    commit.Promise // must be durable before the first request
	answered   commit.Promise // must be durable before the transfer opens
	open       bool           // clients are being redirected
	restored   bool           // an earlier instance of the room started the transfer
	asked      time.Time      // time of the last request
	renewed    time.Time      // when the target last renewed the seats
	rejectedAt time.Time      // start of a series of possibly transient rejections
	asking     bool           // a request is in flight
	next       time.Time      // time of the next request
	pause      time.Duration  // current backoff
}

func (t *transfer) guest(id wire.MemberID) *Guest {
	for i := range t.Guests {
		if t.Guests[i].ID == id {
			return &t.Guests[i]
		}
	}
	return nil
}

func (t *transfer) ids() []wire.MemberID {
	ids := make([]wire.MemberID, len(t.Guests))
	for i, g := range t.Guests {
		ids[i] = g.ID
	}
	return ids
}

// accept applies the target's first response.
func (t *transfer) accept(a SeatResponse) {
	t.Incarnation, t.Guests = a.Incarnation, slices.Clone(t.Guests)
	for i := range t.Guests {
		if g := &t.Guests[i]; !slices.Contains(a.Come, g.ID) {
			g.Gen = max(g.Gen, a.Gen)
		}
	}
}

// departureRoom is what departures needs of its room.
type departureRoom interface {
	sendHeld()
	guestsRejected(t *transfer, ids []wire.MemberID, reason string)
	guestsRemoved(t *transfer, ids []wire.MemberID)
}

// departures is the source side of a room's transfers. It schedules the seat
// requests, opens a transfer when its seats are reserved, and ends it when all
// guests have arrived or were rejected.
type departures struct {
	room        departureRoom
	commit      *commit.Log
	source      wire.RoomID
	incarnation wire.Incarnation
	grace       time.Duration
	list        []*transfer

	transits  []*transit // see transit.go
	transitOf map[wire.MemberID]*transit
}

// of returns the transfer that has the member as a guest, or nil.
func (d *departures) of(id wire.MemberID) *transfer {
	for _, t := range d.list {
		if t.guest(id) != nil {
			return t
		}
	}
	return nil
}

func (d *departures) has(id wire.MemberID) bool { return d.of(id) != nil }

// fits reports whether adding next keeps the transfers within their limits.
func (d *departures) fits(next *transfer) bool {
	guests, size := 0, 0
	for _, t := range append(slices.Clip(d.list), next) {
		if len(t.Guests) == 0 { // finished; a replay does not repeat its removal
			continue
		}
		guests, size = guests+len(t.Guests), size+len(t.Settings)
		for _, g := range t.Guests {
			size += len(g.Data)
		}
	}
	for _, t := range d.transits {
		guests, size = guests+len(t.Members), size+len(t.Settings)
		for _, x := range t.Members {
			size += len(x.Data)
		}
	}
	return guests <= rooms.MaxLed && size <= maxTransferData
}

// awaitsTarget reports whether some transfer has no response from its target yet.
func (d *departures) awaitsTarget() bool {
	return slices.ContainsFunc(d.list, func(t *transfer) bool { return t.Incarnation == 0 })
}

// poll removes finished transfers, and calls send for each seat request that is
// due.
func (d *departures) poll(now time.Time, send func(SeatRequest)) {
	d.list = slices.DeleteFunc(d.list, func(t *transfer) bool { return len(t.Guests) == 0 })
	for _, t := range d.list {
		if d.mayAsk(t) && !t.next.After(now) {
			t.asking, t.asked = true, now
			send(SeatRequest{ID: d.requestID(t), Room: t.Room, Labels: t.Labels, Settings: t.Settings, Incarnation: t.Incarnation,
				Epoch: t.Epoch, Hold: d.grace, Renew: !t.open, Joined: t.Joined, ForOwner: t.ForOwner, Guests: t.Guests, transfer: t})
		}
	}
}

func (d *departures) mayAsk(t *transfer) bool {
	return !t.asking && t.Transit == 0 && d.commit.Durable(t.promise)
}

// seatRequestPrefix starts the ID of a seat request, to distinguish it from a
// backend's request to create a room.
const seatRequestPrefix = "\xfforder\xff\xff"

func isSeatRequestID(id wire.Instance) bool {
	return string(id[:len(seatRequestPrefix)]) == seatRequestPrefix || IsTransferID(id)
}

func (d *departures) requestID(t *transfer) wire.Instance {
	sum := sha256.Sum256(fmt.Appendf(nil, "order %s %d %d %s", d.source, d.incarnation, t.At, t.Room))
	return wire.Instance(append([]byte(seatRequestPrefix), sum[:]...))
}

// next returns when the next seat request is due, or zero if there is none.
func (d *departures) next(now time.Time) (next time.Time) {
	for _, t := range d.list {
		if at := t.next; d.mayAsk(t) {
			if at.Before(now) {
				at = now
			}
			next = deadline.Earlier(next, at)
		}
	}
	return next
}

// finishRequest handles the result of t's seat request. closed is set if the
// source room is closed.
func (d *departures) finishRequest(now time.Time, t *transfer, a SeatResponse, err error, closed bool) {
	t.asking = false
	t.pause = min(max(2*t.pause, minSeatPoll), maxSeatPoll)
	t.next = now.Add(t.pause)
	if err != nil {
		d.requestFailed(now, t, wire.CodeOf(err), closed)
		return
	}
	if t.Incarnation != 0 && a.Epoch < t.Epoch { // a superseded instance, which does not know the seats
		return
	}
	if t.Epoch = a.Epoch; t.Incarnation == 0 {
		t.accept(a)
		t.answered, t.pause, t.next = d.commit.Unjournaled(), minSeatPoll, now.Add(minSeatPoll)
	}
	t.renewed = t.asked // the response may have been delayed
	for _, no := range a.Refused {
		if t.open { // an older host that has forgotten a guest who arrived
			d.removeGuests(t, []wire.MemberID{no.ID})
		} else {
			d.reject(t, []wire.MemberID{no.ID}, no.Text)
		}
	}
	d.room.sendHeld()
	if t.open {
		d.removeGuests(t, a.Come)
	}
}

// requestFailed ends a transfer if a retry cannot succeed.
func (d *departures) requestFailed(now time.Time, t *transfer, e *wire.Error, closed bool) {
	if t.Incarnation != 0 {
		over := slices.Contains([]wire.Code{wire.CodeNoRoom, wire.CodeEnded, wire.CodeRoomClosed, wire.CodeStateLost}, e.Code)
		if over && !t.open && !t.restored && !t.Joined { // no client knows that room, so the next one with its name can be used
			t.Incarnation, t.renewed = 0, time.Time{}
			d.commit.Changed()
		} else if over && d.commit.Durable(t.answered) { // waiting clients learn from the target that it has ended
			t.open = true
			d.room.sendHeld()
			d.removeGuests(t, t.ids())
		}
		return
	}
	// A host that has just started may not know all kinds yet, and two closed
	// rooms may be waiting for each other.
	transient := e.Code == wire.CodeUnknownKind && t.restored || e.Code == wire.CodeRoomClosed && closed
	if !transient || t.rejectedAt.IsZero() {
		t.rejectedAt = now
	}
	if transient && now.Sub(t.rejectedAt) > rejectionTimeout || !transient && e.Code >= wire.CodeBadFrame && e.Code < wire.CodeRoomFull {
		d.reject(t, t.ids(), e.Text)
		d.room.sendHeld()
	}
}

// openReady opens the transfers whose seats were renewed recently and whose
// responses are durable.
func (d *departures) openReady(now time.Time) {
	fresh := max(seatFreshness, d.grace/8)
	for _, t := range d.list {
		if t.Joined {
			t.open = d.confirmed(t)
			continue
		}
		t.open = t.open || !t.renewed.IsZero() && now.Sub(t.renewed) <= fresh && d.commit.Durable(t.answered)
	}
}

// reject ends the transfer of guests that the target does not accept.
func (d *departures) reject(t *transfer, ids []wire.MemberID, reason string) {
	d.room.guestsRejected(t, ids, reason)
	d.removeGuests(t, ids)
}

// removeGuests removes guests from t. It ignores IDs that are not in t.
func (d *departures) removeGuests(t *transfer, ids []wire.MemberID) {
	ids = slices.DeleteFunc(slices.Clone(ids), func(id wire.MemberID) bool { return t.guest(id) == nil })
	if len(ids) == 0 {
		return
	}
	d.room.guestsRemoved(t, ids)
	t.remove(ids)
}

func (t *transfer) remove(ids []wire.MemberID) {
	// Clone the list: a request in flight still refers to it.
	t.Guests = slices.DeleteFunc(slices.Clone(t.Guests), func(g Guest) bool { return slices.Contains(ids, g.ID) })
	t.Departed = slices.DeleteFunc(t.Departed, func(x departedInputs) bool { return slices.Contains(ids, x.ID) })
}

// forget removes members from all transfers.
func (d *departures) forget(ids ...wire.MemberID) {
	for _, t := range d.list {
		d.removeGuests(t, ids)
	}
}

// restore loads the transfers of a checkpoint. They do not proceed until saved
// is durable.
func (d *departures) restore(list []*transfer, saved commit.Promise) error {
	for _, t := range list {
		if t == nil {
			return errors.New("restore transfers: entry is missing")
		}
		if _, err := wire.ParseRoom(string(t.Room)); err != nil {
			return fmt.Errorf("restore transfers: %w", err)
		}
		t.promise, t.answered, t.restored = saved, saved, true
	}
	d.list = list
	return nil
}

// replayed records that all transfers come from a stored journal, and so are
// durable.
func (d *departures) replayed() {
	for _, t := range d.list {
		t.promise, t.restored = commit.Promise{}, true
	}
	for _, t := range d.transits {
		t.search = targetSearch{restored: true}
	}
}
