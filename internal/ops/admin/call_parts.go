package admin

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync"

	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/wire"
)

// A command or a response that has a room's state may not fit a link's frame. While a node executes such a command, it
// calls the sender back, to fetch the command and to deliver the response in parts. So only the sender keeps anything, and only
// while it waits. Players' frames pass between the parts.
const (
	callFetchPart   = 0x68 // u64 ID -> the next part of the command; nothing at its end
	callDeliverPart = 0x69 // u64 ID | the next part of the response, except the last -> nothing

	// opInParts stands for a command that must be fetched.
	opInParts = "large_state"

	maxWhole  = link.MaxFrame - 64 // bytes that fit a frame, with its header
	partBytes = 1 << 20
	maxParted = opshttp.MaxDataRequest
)

// partedCalls has the calls of a node that wait for a response, and may need parts. The zero value is ready to use.
type partedCalls struct {
	mu      sync.Mutex
	lastID  uint64
	waiting map[uint64]*partedCall
}

type partedCall struct {
	peer      string
	unfetched []byte // of the command
	delivered []byte // of the response
}

// call sends a command of any size up to maxParted, and returns its whole response.
func (p *partedCalls) call(ctx context.Context, l *link.Link, cmd forwardedCall) ([]byte, error) {
	c := &partedCall{peer: l.Peer()}
	cmd.Parts = p.add(c)
	defer p.remove(cmd.Parts)
	request, err := cmd.encode()
	if err == nil && len(request) > maxWhole {
		p.mu.Lock()
		c.unfetched = request
		p.mu.Unlock()
		request, err = forwardedCall{Op: opInParts, Parts: cmd.Parts}.encode()
	}
	if err != nil {
		return nil, err
	}
	last, err := l.Call(ctx, callCommand, request)
	if err != nil {
		return nil, err
	}
	p.remove(cmd.Parts)
	return append(c.delivered, last...), nil
}

func (p *partedCalls) add(c *partedCall) (id uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.waiting == nil {
		p.waiting = map[uint64]*partedCall{}
	}
	p.lastID++
	p.waiting[p.lastID] = c
	return p.lastID
}

func (p *partedCalls) remove(id uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.waiting, id)
}

// serve registers the handlers of the calls for parts.
func (p *partedCalls) serve(m *link.Mesh) {
	m.OnCall(callFetchPart, p.handler(func(c *partedCall, _ []byte) (part []byte, _ error) {
		n := min(len(c.unfetched), partBytes)
		part, c.unfetched = c.unfetched[:n], c.unfetched[n:]
		return part, nil
	}))
	m.OnCall(callDeliverPart, p.handler(func(c *partedCall, part []byte) ([]byte, error) {
		if len(c.delivered)+len(part) > maxParted {
			return nil, errTooManyParts
		}
		c.delivered = append(c.delivered, part...)
		return nil, nil
	}))
}

var errTooManyParts = wire.Refuse(wire.CodeTooBig, fmt.Sprintf("more than %d bytes", maxParted))

// handler returns a handler that passes the waiting call, and the rest of the body, to do.
func (p *partedCalls) handler(do func(*partedCall, []byte) ([]byte, error)) link.CallHandler {
	return func(_ context.Context, from *link.Link, body []byte) ([]byte, error) {
		r := wire.NewReader(body)
		id, rest := r.U64("id"), r.Rest("part", partBytes)
		if err := r.Err(); err != nil {
			return nil, wire.Refuse(wire.CodeBadRequest, err.Error())
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		c := p.waiting[id]
		if c == nil || c.peer != from.Peer() {
			return nil, wire.Refuse(wire.CodeTimeout, "the sender of the command has stopped waiting")
		}
		return do(c, rest)
	}
}

// fetchParts returns the command that opInParts stands for.
func fetchParts(ctx context.Context, sender *link.Link, id uint64) (command []byte, _ error) {
	for len(command) <= maxParted {
		part, err := sender.Call(ctx, callFetchPart, binary.BigEndian.AppendUint64(nil, id))
		if err != nil || len(part) == 0 {
			return command, err
		}
		command = append(command, part...)
	}
	return nil, errTooManyParts
}

// deliverParts delivers the beginning of a response that is too large for a frame, and returns the rest.
func deliverParts(ctx context.Context, sender *link.Link, id uint64, response []byte) (rest []byte, _ error) {
	for ; len(response) > maxWhole; response = response[partBytes:] {
		part := append(binary.BigEndian.AppendUint64(nil, id), response[:partBytes]...)
		if _, err := sender.Call(ctx, callDeliverPart, part); err != nil {
			return nil, reason.With(fmt.Errorf("deliver the response: %w", err), reason.AnswerDropped)
		}
	}
	return response, nil
}
