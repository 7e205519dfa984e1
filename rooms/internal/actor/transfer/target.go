package transfer

import (
	"errors"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/roomcode"
	"github.com/limpet-games/limpet/internal/base/userroom"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// This file has the host find or create the target of a group. That admits no
// member, so it may be repeated, and may time out.

// TargetRequest asks the host to start the target of a transfer.
type TargetRequest struct {
	Room     wire.RoomID       // created if it does not exist; with Find, only if no other room qualifies
	Find     bool              // look for an open room of Room's kind that has Labels, and seats for Members
	Existing bool              // never create Room
	Unnamed  bool              // the name of Room is random
	NewCode  bool              // it is a code that no earlier request has used, so a room that has it is a stranger's
	Private  bool              // as in Group
	Probe    bool              // create no room yet, because a crash may still undo the transfer
	Skip     []wire.RoomID     // rooms that Find must not return
	ID       wire.Instance     // ID, Labels and Settings apply if Room is created
	Labels   map[string]string // must not be modified, like the other fields
	Settings []byte
	Author   compat.ID // of Settings
	Members  []GroupMember

	group *Group
}

// ForOwner reports whether all members may enter Room if its kind is PerUser.
func (q *TargetRequest) ForOwner() bool {
	return !slices.ContainsFunc(q.Members, func(x GroupMember) bool { return !userroom.Owns(q.Room, x.User) })
}

// targetSearch is the state of a group's target requests. It is not saved.
type targetSearch struct {
	promise  commit.Promise // must be durable before a room is created, or that could get the settings of an undone call
	restored bool           // an earlier instance of the room called Transfer
	begun    bool           // the time for a probe has passed
	asking   bool           // a request is in flight
	failing  time.Time
	next     time.Time
	pause    time.Duration
}

func (s *targetSearch) backOff(now time.Time) {
	s.pause = min(max(2*s.pause, minSeatPoll), MaxSeatPoll)
	s.next = now.Add(s.pause)
}

// lacksTarget reports whether g has neither an offer nor a target request in flight, and needs one.
func (g *Group) lacksTarget() bool { return !g.Offered && !g.Abandoned && !g.search.asking }

// needsTarget reports whether g's next step is a target request.
func (d *Outgoing) needsTarget(g *Group) bool {
	return g.lacksTarget() && d.commit.Durable(g.search.promise)
}

// Probes calls send with a probe for each new group whose target may exist. Call it before
// TargetRequests. If a probe finds a room, one checkpoint stores both the group and its offer.
func (d *Outgoing) Probes(send func(TargetRequest)) {
	if d.commit.Journaling() { // the group is being written already
		return
	}
	for _, g := range d.groups {
		isNew := !g.search.begun && g.lacksTarget() && !d.commit.Durable(g.search.promise)
		mayExist := g.Find || len(g.Settings) == 0 && !g.hasNewCode()
		if isNew && mayExist {
			q := d.ask(g)
			q.Probe = true
			send(q)
		}
	}
}

// TargetRequests calls send for each target request that is due, and requests the checkpoint that others wait for. The host
// passes each result to FinishTarget, in a later event.
func (d *Outgoing) TargetRequests(send func(TargetRequest)) {
	for _, g := range d.groups {
		g.search.begun = true
		if g.lacksTarget() {
			d.commit.Hurry(g.search.promise)
		}
		if d.needsTarget(g) && !g.search.next.After(d.room.Wall()) {
			send(d.ask(g))
		}
	}
}

// ask returns g's next request, which is then in flight.
func (d *Outgoing) ask(g *Group) TargetRequest {
	g.search.asking = true
	return TargetRequest{
		Room: g.Room, Find: g.Find && len(g.Tried) < maxFoundRooms && !slices.Contains(g.Tried, g.Room),
		Skip: append(slices.Clone(g.Tried), d.source.Room), ID: g.Request, Labels: g.Labels, Settings: g.Settings,
		Existing: g.Existing, Unnamed: g.unnamed, Private: g.Private, Members: g.Members, Author: g.Author, group: g,
		NewCode: g.hasNewCode(),
	}
}

func (g *Group) hasNewCode() bool {
	_, isCode := roomcode.Parse(g.Room.Name())
	return isCode && g.unnamed && !g.Find && len(g.Tried) == 0 && g.search.failing.IsZero()
}

// FinishTarget handles the result of a target request: the room that was
// found, or an error.
func (d *Outgoing) FinishTarget(q TargetRequest, target wire.RoomID, err error) {
	g, s := q.group, &q.group.search
	if s.asking = false; err == nil {
		s.failing = time.Time{}
		d.recordTarget(g, mail.Replied, string(target))
		return
	}
	if q.Probe { // an ordinary request follows, and decides
		return
	}
	if s.failing.IsZero() {
		s.failing = d.room.Wall()
	}
	switch e, late := wire.CodeOf(err), d.room.Wall().Sub(s.failing) >= RejectionTimeout; {
	case errors.Is(err, rooms.ErrFull): // from roomtest; a real target reports these two for the offer
		d.recordTarget(g, mail.Full, "")
	case errors.Is(err, rooms.ErrLocked):
		d.recordTarget(g, mail.Locked, "")
	case e.Code == wire.CodeRefused:
		d.recordTarget(g, mail.Refused, e.Text)
	case e.Code == wire.CodeUnknownKind && s.restored && !late: // a host that has just started may not know all kinds
		s.backOff(d.room.Wall())
	case e.Code == wire.CodeUnknownKind, e.Code == wire.CodeNoRoom,
		g.Existing && slices.Contains([]wire.Code{wire.CodeRoomClosed, wire.CodeEnded, wire.CodeStateLost}, e.Code):
		d.recordTarget(g, mail.NoRoom, "")
	case e.Code >= wire.CodeBadFrame && e.Code < wire.CodeRoomFull, late && !d.room.Closed():
		d.recordTarget(g, mail.Failed, e.Text)
	default:
		s.backOff(d.room.Wall())
	}
}

// recordTarget journals and applies the end of g's search. text is the target's
// ID if code is mail.Replied.
func (d *Outgoing) recordTarget(g *Group, code mail.Code, text string) {
	e := &mail.Event{Kind: mail.Resolved, Peer: mail.Address{Room: g.Room}, N: g.ID, Code: code}
	if code == mail.Replied {
		e.Peer.Room = wire.RoomID(text)
	} else {
		e.Data = []byte(stream.Reason(text))
	}
	d.room.RecordTarget(e)
	d.ApplyTarget(e)
}

// ApplyTarget applies the end of a group's search.
func (d *Outgoing) ApplyTarget(e *mail.Event) {
	d.commit.Changed()
	switch g := d.group(e.N); {
	case g == nil: // the replay has diverged
	case e.Code == mail.Replied:
		d.sendOffer(g, e.Peer.Room)
	default:
		d.fail(g, mail.ErrorOf(e.Code, e.Data))
	}
}
