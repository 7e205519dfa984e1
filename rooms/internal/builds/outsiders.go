package builds

import (
	"context"

	"github.com/limpet-games/limpet/rooms/internal/compat"
	"github.com/limpet-games/limpet/wire"
)

// This file is for the data of clients, backends and HTTP routes, which does not name its author. A client's data never
// moves a room, because the room's other members may have other versions.

// judgeOutsider rejects a payload with a value in a later build's field, or in a renamed one.
func (m *Mediator) judgeOutsider(p compat.Payload) compat.Verdict {
	if why := m.cfg.Declared.Check(p); why != "" {
		return compat.Verdict{Action: compat.Reject, Why: why}
	}
	return compat.Verdict{}
}

// judgeAfresh is like judgeOutsider, but first asks the store about unknown fields. An HTTP route can send them as soon
// as its build has started.
func (m *Mediator) judgeAfresh(ctx context.Context, p compat.Payload) compat.Verdict {
	if !m.cfg.Declared.HasUnread(p) {
		return compat.Verdict{}
	}
	if !m.cfg.Host.StoreDown() {
		m.cfg.Declared.Refresh(ctx)
	}
	return m.judgeOutsider(p)
}

func tryAgain(why string) error { return &wire.Error{Code: wire.CodeBusy, RetryMS: 100, Text: why} }

// BeforeCommand moves a room to a build that reads a command, if this one does not. After an error, the sender tries again.
// A room that cannot move rejects the command itself, unless it has already handled it.
func (m *Mediator) BeforeCommand(ctx context.Context, room wire.RoomID, data []byte) error {
	p := compat.Payload{Role: compat.Command, Room: room, Data: data, Author: compat.Outsider}
	v := m.judgeAfresh(ctx, p)
	if v.Action == compat.Read || !m.Mixed(room.Kind()) {
		return nil
	}
	if err := m.moveToReader(ctx, p); err != nil && wire.CodeOf(err).Code == wire.CodeBusy {
		return tryAgain(v.Why)
	}
	return nil
}

// CheckSettings returns an error if this build does not read a backend's settings for a new room. If another build does,
// the error makes the directory try the next host.
func (m *Mediator) CheckSettings(ctx context.Context, room wire.RoomID, data []byte) error {
	p := compat.Payload{Role: compat.Settings, Room: room, Data: data, Author: compat.Outsider}
	v := m.judgeAfresh(ctx, p)
	if v.Action == compat.Read {
		return nil
	}
	if _, _, err := m.survey(ctx, p); err == nil {
		return tryAgain(v.Why)
	}
	return wire.Refuse(wire.CodeRefused, v.Why)
}
