package gateway

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/wire"
)

// Bounds of a list.
const (
	listWithin = 2 * time.Second
	listMost   = 200
	listUsual  = 50
	listBytes  = wire.MaxPayload
)

// listed is a room in a list's JSON.
type listed struct {
	directory.OpenRoom
	Open bool `json:"open"`
	Gone bool `json:"gone,omitempty"` // it is no longer on the page
}

// handleList answers with open rooms, as clients of minor version 0 ask for them. A connection may have one such list
// under way.
func (c *conn) handleList(msg []byte) error {
	f, err := wire.DecodeList(msg)
	if err != nil {
		return c.rejectRequest(msg, err)
	}
	e, own := c.id.mayList(f.Kind), c.ownExcess()
	if e == nil && (!own.lists.allow(c.since(time.Now()), c.g.limits.Lists) || !own.listing.CompareAndSwap(false, true)) {
		e = &wire.Error{Code: wire.CodeRateLimited, RetryMS: 250, Text: "one list at a time, and not too often"}
	}
	if e == nil && !c.g.spawn(func() {
		defer own.listing.Store(false)
		c.answerList(f.Ref, directory.Query{Kind: f.Kind, Most: pageSize(f.Most)}, func(s *shown) encoder {
			p := s.frame(f.Ref)
			return wire.Rooms{Ref: p.Ref, Asked: p.Asked, Answered: p.Answered, JSON: p.JSON}
		})
	}) {
		e = errClosing()
	}
	if e != nil {
		c.refuseList(f.Ref, e)
	}
	return nil
}

// handleBrowse answers with a page of open rooms, once or whenever it changes.
func (c *conn) handleBrowse(msg []byte) error {
	f, err := wire.DecodeBrowse(msg)
	if err != nil {
		return c.rejectRequest(msg, err)
	}
	e := c.id.mayList(f.Kind)
	if e == nil && !c.ownExcess().lists.allow(c.since(time.Now()), c.g.limits.Lists) {
		e = &wire.Error{Code: wire.CodeRateLimited, RetryMS: 250, Text: "not so many lists"}
	}
	q := directory.Query{Kind: f.Kind, Filter: f.Filter, After: f.After, Most: pageSize(f.Most)}
	switch {
	case e != nil:
	case f.Watch:
		e = c.subscribe(f.Ref, q)
	case !c.g.spawn(func() { c.answerList(f.Ref, q, func(s *shown) encoder { return s.frame(f.Ref) }) }):
		e = errClosing()
	}
	if e != nil {
		c.refuseList(f.Ref, e)
	}
	return nil
}

func errClosing() *wire.Error {
	return &wire.Error{Code: wire.CodeUnavailable, RetryMS: 500, Text: "this gateway is closing"}
}

// refuseList answers a list or a browse with an error.
func (c *conn) refuseList(ref uint32, e *wire.Error) {
	e = c.g.unlessStarting(e)
	c.g.metrics.lists.WithLabelValues(e.Code.String()).Inc()
	c.sendError(ref, 0, e)
}

// answerList queries the hosts, and sends the frame that answer makes of the result.
func (c *conn) answerList(ref uint32, q directory.Query, answer func(*shown) encoder) {
	c.g.handing.lists.Add(1)
	defer c.g.handing.lists.Add(-1)
	ctx, cancel := context.WithTimeout(c.g.handing.beginList(c.g.ctx), listWithin)
	defer cancel()
	s, err := c.g.queryPage(ctx, q)
	if err != nil {
		c.refuseList(ref, wire.CodeOf(err))
		return
	}
	c.g.metrics.lists.WithLabelValues("ok").Inc()
	c.sendNow(encode(answer(&s)))
}

func pageSize(most uint16) int {
	if most == 0 {
		return listUsual
	}
	return min(int(most), listMost)
}

// shown is the content of a page.
type shown struct {
	rooms           []directory.OpenRoom
	json            []byte // of rooms
	asked, answered int
	covered         uint16 // thousandths
	next            string
}

// queryPage asks the hosts for a page, with as many rooms as a frame has room for.
func (g *Gateway) queryPage(ctx context.Context, q directory.Query) (shown, error) {
	l, err := g.cfg.Directory.List(ctx, q)
	if err != nil {
		return shown{}, err
	}
	text, n := listJSON(l.Rooms)
	s := shown{
		rooms: slices.Clone(l.Rooms[:n]), json: text,
		asked: l.Asked, answered: l.Answered, covered: uint16(1000 * l.Share),
	}
	if n > 0 && (l.More || n < len(l.Rooms)) {
		s.next = l.Rooms[n-1].Room.Name()
	}
	return s, nil
}

func (s *shown) frame(ref uint32) wire.Page {
	return wire.Page{
		Ref: ref, Asked: uint16(min(s.asked, 0xffff)), Answered: uint16(min(s.answered, 0xffff)), Covered: s.covered,
		Next: s.next, JSON: s.json,
	}
}

// listJSON encodes the first n rooms, as many as a frame has room for.
func listJSON(rooms []directory.OpenRoom) (out []byte, n int) {
	out = []byte{'['}
	for _, r := range rooms {
		one, err := json.Marshal(listed{OpenRoom: r, Open: true})
		if err != nil || len(out)+len(one)+2 > listBytes {
			break
		}
		if n > 0 {
			out = append(out, ',')
		}
		out = append(out, one...)
		n++
	}
	return append(out, ']'), n
}
