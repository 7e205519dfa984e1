package retry

import (
	"encoding/binary"
	"fmt"
	"log/slog"

	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/failed"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// Calls returns the calls that wait for a retry, or nil. They must not be modified. Times are room times.
func (f *Part) Calls() *failed.Saved {
	if len(f.failed.Calls()) == 0 {
		return nil
	}
	return f.failed.Saved(f.env.Clock.Now)
}

// Resolve makes a failed call due or discards it, on behalf of an operator. An id of 0 stands for all.
func (f *Part) Resolve(id uint64, discard bool) (p commit.Promise) {
	switch {
	case f.failed == nil, !f.env.Runs():
	case discard:
		e := journal.Entry{Kind: journal.Retry, Flag: true, Data: binary.BigEndian.AppendUint64(nil, id)}
		f.env.Record(e)
		f.Apply(&e)
		return f.env.Commit.Journaled()
	default:
		f.failed.Retry(id)
	}
	return p
}

// Force lets a call that waits for another build run with what this build reads of it, on behalf of an operator. An id of
// 0 stands for all. After an error, nothing has changed.
func (f *Part) Force(id uint64) error {
	if !f.env.Runs() {
		return nil
	}
	forced := map[*failed.Call][]byte{}
	for _, c := range f.failed.Calls() {
		if selected := id == 0 || c.ID == id; !selected || c.Method != poison.Reply.String() {
			continue
		}
		d, err := checkpoint.DeliveryOf(c)
		if err != nil || !f.takesReply(d.Sent) {
			return wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("call %d cannot run: this build has no OnReply route that decodes its message", c.ID))
		}
		d.Shape, d.SentBy, d.Author = 0, f.env.Author(), f.env.Author() // a build loses nothing of its own
		forced[c] = checkpoint.MustEncode(&d)
	}
	for c, args := range forced {
		f.env.Log.Warn("failed call is to run without the fields that this build lacks", slog.String("name", c.Name), slog.String("why", c.Unreadable))
		f.failed.Amend(c, args)
	}
	if f.failed != nil {
		f.failed.Retry(id)
	}
	return nil
}

// takesReply reports whether the handler would be called for the outcome of a message.
func (f *Part) takesReply(sent []byte) bool {
	to, err := route.Find(f.env.Kind.Routes, route.Reply, sent)
	return err == nil && to.Decodes(sent)
}
