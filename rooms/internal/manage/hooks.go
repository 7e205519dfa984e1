package manage

import (
	"context"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/base/userroom"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/engine"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/mail/courier"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/rooms/internal/manage/stored"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// hooks implements engine.Hooks.
type hooks struct{ *Host }

func (h hooks) AfterStart(r engine.Instance, s engine.Started) { h.Began(r.Claim(), s) }
func (h hooks) AfterStep(l engine.Loop)                        { h.Troubles.Note(l) }
func (h hooks) AfterEnd(r engine.Instance, why string)         { h.Ended(r.Claim(), why) }
func (h hooks) CheckData(p compat.Payload) string              { return h.Declared.Check(p) }
func (h hooks) PeerGone(p *mail.Packet) courier.Delivery       { return h.gone.Submit(p) }
func (h hooks) BeforeAdoption(ctx context.Context)             { h.Copies.AwaitDeploy(ctx) }
func (h hooks) NeedsState(c snapshot.Claim) bool               { return h.Copies.MayCopy(c) }

// errNotKept is the error for the callers of a room that must not start before its copy is kept.
var errNotKept = &wire.Error{Code: wire.CodeUnavailable, RetryMS: 1000, Text: "failed to keep a copy of the room"}

// BeforeStart keeps the copy that is due.
func (h hooks) BeforeStart(ctx context.Context, s engine.Start) error {
	start := copies.Start{Claim: s.Claim, Moved: s.Moved != nil, Lost: s.Lost, Loss: h.lossOf(&s)}
	switch moved := s.Moved; {
	case moved != nil:
		start.Data = func() (api.StoredCopy, error) {
			return copies.Encode(start.Claim, moved.Version, h.Engine.Now(), moved.Body)
		}
	case s.Data != nil || len(s.Journal.Entries) > 0:
		room := api.StoredCopy{Claim: s.Claim, Data: s.Data, Journal: s.Journal, Note: s.Note}
		start.Data = func() (api.StoredCopy, error) { return room, nil }
	default:
		if start.Loss != "" {
			h.cfg.Log.Warn().Str("room", string(s.Claim.Room)).Str("why", start.Loss).Msg("room loses data, and has no durability")
		}
		return nil
	}
	err := h.Copies.BeforeStart(ctx, start)
	if err == nil || s.Replaced {
		return err
	}
	h.cfg.Log.Error().Err(err).Str("room", string(s.Claim.Room)).Msg("failed to keep a copy of a room: not starting it")
	return errNotKept
}

// lossOf says how this build loses a part of a room's data, or returns "".
func (h hooks) lossOf(s *engine.Start) string {
	switch build, _ := h.Engine.Build(); {
	case s.Replaced:
		return fmt.Sprintf("build %s does not store rooms of this kind", build)
	case len(s.Lost) > 0:
		return fmt.Sprintf("build %s has no place for %s", build, s.Lost)
	case s.Diverged != "":
		return fmt.Sprintf("build %s replays the journal differently, %s", build, s.Diverged)
	}
	return ""
}

// BeforeMessage tells the keeper of copies that another build is about to change the room.
func (h hooks) BeforeMessage(l engine.Loop, author compat.ID, first bool) {
	reach := copies.Reach{Room: l.ID(), Author: author, PerUser: l.Kind().PerUser}
	if first {
		h.Copies.BeforeFirstMessage(reach, func() (api.StoredCopy, error) { return copyOf(l, h.Engine.Now) })
	} else {
		h.Copies.BeforeMessage(reach)
	}
}

// copyOf returns a room as it is now.
func copyOf(l engine.Loop, now func() time.Time) (api.StoredCopy, error) {
	if err := l.Actor().Failure(); err != nil {
		return api.StoredCopy{}, err
	}
	body, version, err := l.Actor().Encoder().EncodeCopy()
	if err != nil {
		return api.StoredCopy{}, err
	}
	return copies.Encode(l.Claim(), version, now(), body)
}

// BeforeClose keeps the copy of a closed room, if it gets one.
func (h hooks) BeforeClose(l engine.Loop, claim snapshot.Claim, why string) (keep func(context.Context)) {
	a, kind := l.Actor(), l.Kind()
	c := copies.Copy{Cause: api.CauseEnd, Change: a.Ending().ClosedBy()}
	to, hasFailedMessage := a.Ending().FailedMessage()
	mayBeErased := !a.Ending().ClosedItself() && (kind.PerUser || kind.Name == userroom.AccountKind)
	if hasFailedMessage = hasFailedMessage && !mayBeErased; hasFailedMessage {
		h.Troubles.NoteEnded(l.ID(), to)
	}
	switch {
	case c.Change != "":
		c.Why = stored.ClosedByOperator + why
	case hasFailedMessage:
		c.Why = "it has closed, and its message to " + to + " has failed"
	case a.Ending().ClosedItself() && h.Copies.Lasts(kind, claim):
		build, _ := h.Engine.Build()
		c.Why = fmt.Sprintf("build %s has closed it: %s", build, why)
	default:
		return func(context.Context) {}
	}
	body, version, err := a.Encoder().EncodeCopy()
	return func(ctx context.Context) {
		if err == nil {
			c.StoredCopy, err = copies.Encode(claim, version, h.Engine.Now(), body)
		}
		if err == nil {
			err = h.Copies.KeepEnd(ctx, c)
		}
		if err != nil {
			h.cfg.Log.Warn().Err(err).Str("room", string(claim.Room)).Msg("failed to keep a copy of a closed room")
		} else {
			h.cfg.Log.Info().Str("room", string(claim.Room)).Msg("room has closed: a copy is kept")
		}
	}
}
