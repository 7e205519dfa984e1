package gateway

import (
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/wire"
)

// Note implements routing.Player. It records a client event in the history, and logs it at debug level. It is for
// rare events, not for every message.
func (c *conn) Note(what history.What, room wire.RoomID, m wire.MemberID, text string) {
	isAttached := what == history.Joined || what == history.Resumed || what == history.Moved
	if e := c.extra.Load(); e != nil && isAttached {
		e.refused.Store(0)
	}
	c.g.cfg.History.Add(history.Event{What: what, Room: string(room), Member: uint64(m), User: c.id.User,
		Conn: c.Number.String(), Text: text})
	if e := c.g.cfg.Log.Debug(); e.Enabled() {
		if room != "" {
			e.Str("room", string(room)).Uint64("member", uint64(m))
		}
		if text != "" {
			e.Str("why", text)
		}
		e.Func(c.Describe).Msg("player " + string(what))
	}
}

// Describe implements socket.Handler. It adds the connection and its user to a log line.
func (c *conn) Describe(e *zerolog.Event) {
	e.Stringer("from", c.Addr()).Stringer("conn", c.Number)
	if c.greeted.Load() != 0 && c.id.User != "" { // before the hello, the reader may be changing id
		e.Str("user", c.id.User)
	}
}

func (c *conn) noteConnected() {
	text := "from " + c.Addr().String()
	if agent := c.agent.Value(); agent != "" {
		text += " with " + agent
	}
	c.Note(history.Connected, "", 0, text)
}

// noteRefused records a rejected join. It skips repeats of the same code, because some clients retry forever.
func (c *conn) noteRefused(room wire.RoomID, e *wire.Error) {
	if last := lastRefusal(c.ensureExtra().refused.Swap(uint32(refusedAt(e.Code, c.Since(time.Now()))))); last.code() != e.Code {
		c.Note(history.Refused, room, 0, e.Error())
	}
}

// authFailureInterval is the minimum time between two recorded authentication failures, which anyone can cause.
const authFailureInterval = 200 * time.Millisecond

func (c *conn) noteAuthFailure(err error) {
	now := time.Now()
	last := c.g.auth.lastFailure.Load()
	if now.UnixNano()-last >= int64(authFailureInterval) && c.g.auth.lastFailure.CompareAndSwap(last, now.UnixNano()) {
		c.Note(history.Refused, "", 0, "authentication failed, from "+c.Addr().String()+": "+err.Error())
	}
}
