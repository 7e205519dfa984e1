package gateway

import (
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/gateway/internal/lobby"
	"github.com/limpet-games/limpet/gateway/internal/socket"
	"github.com/limpet-games/limpet/wire"
)

// handleBrowse responds with a page of open rooms, once or on every change.
func (c *conn) handleBrowse(msg []byte) error {
	f, err := wire.DecodeBrowse(msg)
	if err != nil {
		return c.rejectRequest(msg, err)
	}
	e := c.id.mayList(f.Kind)
	if e == nil && !c.ensureExtra().lists.Allow(c.Since(time.Now()), c.g.limits.Lists) {
		e = &wire.Error{Code: wire.CodeRateLimited, RetryMS: 250, Text: "list rate limit exceeded"}
	}
	q := directory.Query{Kind: f.Kind, Filter: f.Filter, After: f.After, Most: lobby.PageSize(f.Most)}
	switch {
	case e != nil:
	case f.Watch:
		e = c.g.lobby.Watch(c, f.Ref, q)
	case !c.g.group.Spawn(func() { c.answerList(f.Ref, q) }):
		e = lobby.ErrShutdown
	}
	if e != nil {
		c.RejectList(f.Ref, e)
	}
	return nil
}

func (c *conn) handleQuit(msg []byte) error {
	f, err := wire.DecodeQuit(msg)
	if err != nil {
		return c.rejectRequest(msg, err)
	}
	c.g.lobby.Quit(c, f.Ref)
	return nil
}

// SendPage implements lobby.Client.
func (c *conn) SendPage(p wire.Page) { c.SendNow(socket.Encode(p)) }

// RejectList responds to a browse request with an error. It implements lobby.Client.
func (c *conn) RejectList(ref uint32, e *wire.Error) {
	e = c.g.unlessStarting(e)
	c.g.metrics.Lists.WithLabelValues(e.Code.String()).Inc()
	c.SendError(ref, 0, e)
}

// answerList queries the hosts and sends the result.
func (c *conn) answerList(ref uint32, q directory.Query) {
	p, err := c.g.lobby.List(c.g.group.Context(), q)
	if err != nil {
		c.RejectList(ref, wire.CodeOf(err))
		return
	}
	c.g.metrics.Lists.WithLabelValues("ok").Inc()
	p.Ref = ref
	c.SendNow(socket.Encode(p))
}
