package travel

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"time"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/roomcode"
	"github.com/limpet-games/limpet/internal/base/userroom"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/membership"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// Transfer implements rooms.Transfer.
func (p *Part) Transfer(to rooms.To, who []rooms.Member) error {
	if err := p.calls.CheckLasting(); err != nil {
		return err
	}
	if to.Find && to.Name != "" {
		return errors.New("cannot transfer to a named room with Find")
	}
	if to.Existing && to.Name == "" {
		return errors.New("cannot transfer to an existing room without its name")
	}
	if p.hasCodes(to.Kind) && to.Name != "" { // a player may have typed it
		to.Name, _ = roomcode.Parse(to.Name)
		to.Existing = true
	}
	for i, w := range who {
		if m := p.members.Own(w); m == nil || m.Gone() {
			return fmt.Errorf("member %d of %d has left the room", i+1, len(who))
		}
	}
	plan, members, err := p.planTransfer(to, who)
	if err != nil {
		return err
	}
	var users []string
	var claims [][]byte
	for _, m := range members {
		users, claims = append(users, m.Identity.User), append(claims, m.Identity.Claims)
	}
	g, err := p.transit.Out.NewGroup(plan, to, users, claims)
	if err == nil {
		g.Author = p.env.Author()
		p.transit.In.Activate()
		p.transit.Out.AddGroup(g, p.cfg.Messages().Box().Number())
	}
	return err
}

// planTransfer checks the arguments of a transfer, and returns a redirect
// and its members.
func (p *Part) planTransfer(to rooms.To, who []rooms.Member) (t *transfer.Redirect, members []*member.Member, err error) {
	if p.env.ReadOnly || !p.env.Runs() {
		return nil, nil, errors.New("room is closed, or the callback is read-only")
	}
	if to.Name == "" {
		if to.Name, err = p.defaultName(to, who); err != nil {
			return nil, nil, err
		}
	}
	settings, err := route.EncodeData(to.Configure)
	if err != nil {
		return nil, nil, fmt.Errorf("encode settings: %w", err)
	}
	if t, err = transfer.NewRedirect(p.env.Clock.Now, p.env.Room, to, settings); err == nil {
		members, err = p.addMembers(t, &to, who)
	}
	return t, members, err
}

// joinData returns the data that a transfer carries for m.
func joinData(to *rooms.To, m *member.Member) ([]byte, error) {
	if to.Join == nil {
		return nil, nil
	}
	return route.EncodeData(to.Join(m))
}

func (p *Part) hasCodes(kind string) bool {
	return p.env.Host.HasCodes != nil && p.env.Host.HasCodes(kind)
}

// defaultName returns the name of a target that the handler has not named.
func (p *Part) defaultName(to rooms.To, who []rooms.Member) (string, error) {
	if p.hasCodes(to.Kind) && !to.Find {
		return p.env.NewCode(), nil
	}
	random := strconv.FormatUint(p.env.Rand.Uint64(), 36)
	if p.env.Host.PerUser == nil || !p.env.Host.PerUser(to.Kind) {
		return random, nil
	}
	if to.Find {
		return "", fmt.Errorf("kind %s is PerUser, so Find does not apply", to.Kind)
	}
	user := ""
	for _, w := range who {
		switch m := p.members.Own(w); {
		case m == nil || m.Gone():
		case m.Identity.User == "":
			return "", fmt.Errorf("kind %s is PerUser, but member %d is anonymous", to.Kind, m.WireID)
		case user != "" && user != m.Identity.User:
			return "", fmt.Errorf("kind %s is PerUser, but the members have several users: transfer each separately", to.Kind)
		default:
			user = m.Identity.User
		}
	}
	return userroom.Name(user), nil // without members, addMembers fails
}

// addMembers adds the members among who to t, and returns them.
func (p *Part) addMembers(t *transfer.Redirect, to *rooms.To, who []rooms.Member) (members []*member.Member, err error) {
	for _, w := range who {
		m := p.members.Own(w)
		if m == nil || m.Gone() || slices.Contains(members, m) {
			continue
		}
		if m.InTransit() {
			return nil, fmt.Errorf("member %d is already in transit", m.WireID)
		}
		data, err := joinData(to, m)
		if err != nil {
			return nil, fmt.Errorf("encode data for member %d: %w", m.WireID, err)
		}
		g := transfer.Member{ID: m.WireID, Stay: membership.After(m.Gen), Seat: m.Identity.Seat, Data: slices.Clone(data)}
		if len(g.Data) > wire.MaxJoinData {
			return nil, fmt.Errorf("data of %d bytes for member %d: want at most %d", len(g.Data), m.WireID, wire.MaxJoinData)
		}
		t.Members, members = append(t.Members, g), append(members, m)
		t.ForOwner = t.ForOwner || userroom.Owns(t.Room, m.Identity.User)
	}
	switch {
	case len(members) == 0:
		return nil, errors.New("no current members to transfer")
	case !p.transit.Out.Fits(t):
		return nil, errors.New("too many members are in transit to other rooms")
	}
	return members, nil
}

// depart removes t's members without calling Leave. Their clients wait until t
// opens.
func (p *Part) depart(t *transfer.Redirect, members []*member.Member) {
	p.members.Out.ResendMissed()
	t.LeftIn = p.env.EventEpoch
	p.transit.In.Activate()
	p.transit.Out.Add(t)
	for i, m := range members {
		if m.IsBound() {
			p.members.Out.HoldRedirect(m, t)
		}
		if m.Applied > m.Durable || p.cfg.Responses.Has(m.WireID) { // its client may reconnect for an ack or responses
			t.Departed = append(t.Departed, transfer.LastInputs{ID: m.WireID, Instance: bytes.Clone(m.Instance[:]), Applied: m.Applied, Count: m.Count()})
		}
		p.transit.In.RememberTransfer(m.WireID, m.Gen, t.Members[i].Stay)
		p.cfg.Remove(m)
	}
}

// source implements transfer.Source.
type source struct{ *Part }

func (p source) Wall() time.Time   { return p.env.Clock.Wall }
func (p source) Log() *slog.Logger { return p.env.Log }
func (p source) Closed() bool      { return p.env.Closed() }

func (p source) Depart(t *transfer.Redirect) (left []rooms.Member) {
	var members []*member.Member
	for _, x := range t.Members {
		m := p.members.Get(x.ID)
		members, left = append(members, m), append(left, m)
	}
	p.depart(t, members)
	return left
}

func (p source) SendHeld() { p.cfg.SendHeld() }

// Rejected reports the target's rejection to the members as a kick.
func (p source) Rejected(t *transfer.Redirect, ids []wire.MemberID, reason string) {
	reason = stream.Reason(reason)
	p.env.Log.Warn("transfer rejected by the target room", "room", t.Room, "members", len(ids), "why", reason)
	saved := p.env.Commit.Unjournaled()
	for _, id := range ids {
		if t.Member(id) != nil {
			p.members.NoteKicked(id, reason, saved)
		}
	}
	p.members.Out.CancelRedirects(t, ids, wire.CodeKicked, reason, saved)
}

// Removed drops what the room keeps for the members. The removal is journaled
// because it decides whether a later Lead is within the limits.
func (p source) Removed(t *transfer.Redirect, ids []wire.MemberID, record bool) {
	if record && p.env.Runs() {
		p.env.Write(journal.Entry{Kind: journal.Drop, Flag: true, Members: ids})
	}
	for _, id := range ids {
		p.cfg.Responses.Drop(id)
	}
	p.members.Out.CancelRedirects(t, ids, wire.CodeReplaced, "", commit.Promise{}) // another connection has followed the redirect
	p.env.Commit.Changed()
}

func (p source) SendOffer(to wire.RoomID, offer []byte) error {
	return p.cfg.Messages().SendOffer(to, offer)
}

func (p source) RecordTarget(e *mail.Event) {
	if !p.env.Closed() { // see messaging.Part.MarkJournal
		p.env.Record(journal.Entry{Kind: journal.Target, Message: e})
	}
}

func (p source) Stay(ids []wire.MemberID, kicks []transfer.Kick) {
	for _, id := range ids {
		p.members.Out.ForgetGap(id)
		if m := p.members.Get(id); m.IsBound() {
			p.members.Out.Expect(m) // the client has the inputs that waited
		}
	}
	for _, k := range kicks {
		if m := p.members.Get(k.ID); m != nil && p.env.Runs() {
			p.cfg.Kick(m, k.Text)
		}
	}
}

func (p source) Done(g *transfer.Group, left []rooms.Member, err error) {
	for _, m := range left {
		if p.env.Failure == nil { // another call would take the blame
			p.calls.Leave(m.(*member.Member), rooms.Led, 0)
		}
	}
	switch {
	case p.env.Failure != nil:
	case game.Is[rooms.Transferred](p.calls.Game.Handler):
		result := g.Result(err)
		d := checkpoint.Delivery{Kind: poison.TransferDone, Name: result.Room, Members: result.Members, Refused: result.Refused}
		d.Code, d.Data = mail.OutcomeOf(err)
		p.cfg.Retry.Deliver(poison.OfCall(poison.TransferDone, 0, "", g.ID), &d)
	case err != nil:
		p.env.Log.Warn(reason.LogTransferFailed, "room", g.Room, "members", len(g.Members), "err", err)
	}
}
