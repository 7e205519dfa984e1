package command

import (
	"cmp"
	"encoding/binary"
	"errors"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/panics"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/wire"
)

// Founder notes who has created a room.
type Founder interface {
	// CreatedByPlayer is called before the handler gets a player's settings.
	CreatedByPlayer(id wire.MemberID, settings []byte)
	// CreatedByTransfer takes the place of a receipt, which would have to be archived.
	CreatedByTransfer(request wire.Instance)
}

// Configure applies the settings of a new room, and records the request that created it.
func (p *Part) Configure(f Founder, request wire.Instance, settings []byte) error {
	e := journal.Entry{Kind: journal.Command, Count: journal.NewSettings, Instance: request, Data: settings}
	p.env.Record(e)
	err := p.ApplySettings(f, &e)
	switch {
	case p.env.Failure != nil:
		return p.env.Failure
	case err != nil:
		return p.calls.CommandRefusal(err)
	case p.env.Closed():
		return wire.Refuse(wire.CodeRefused, p.ending.Reason())
	}
	return nil
}

// Create applies the settings of the player m to a new room; see rooms.OnCreate. Any failure is that player's alone, and must
// not count against the kind, so the error always wraps a *wire.Error.
func (p *Part) Create(f Founder, m *member.Member, settings []byte) error {
	if err := p.calls.CheckFields(call.OnConfigure, m, settings); err != nil {
		return p.calls.CommandRefusal(err)
	}
	p.calls.Serving(m)
	e := journal.Entry{Kind: journal.Command, Count: journal.PlayerSettings, Data: settings}
	binary.BigEndian.PutUint64(e.Instance[:], uint64(m.WireID))
	p.env.Record(e)
	err := p.ApplySettings(f, &e)
	if failure, ok := errors.AsType[*panics.Error](p.env.Failure); ok {
		p.env.Log.Error("the handler panicked on a player's settings", "err", failure, "stack", string(failure.Stack))
	}
	switch err := p.calls.Returned(call.OnConfigure, "", cmp.Or(p.env.Failure, err)); {
	case err != nil:
		return errors.Join(p.calls.CommandRefusal(err), p.env.Failure)
	case p.env.Closed():
		return wire.Refuse(wire.CodeRefused, p.ending.Reason())
	}
	return nil
}

// ApplySettings applies the entry of Configure or Create, and returns the handler's error.
func (p *Part) ApplySettings(f Founder, e *journal.Entry) (err error) {
	if e.Count == journal.PlayerSettings {
		f.CreatedByPlayer(wire.MemberID(binary.BigEndian.Uint64(e.Instance[:])), e.Data)
		return p.calls.Create(e.Data)
	}
	if len(e.Data) > 0 {
		err = p.calls.Configure(e.Data)
	}
	if request := e.Instance; transfer.IsRequestID(request) {
		f.CreatedByTransfer(request)
	} else if request != (wire.Instance{}) {
		p.remember(checkpoint.Receipt{ID: request[:], Sum: xxhash.Sum64(e.Data)})
	}
	return err
}
