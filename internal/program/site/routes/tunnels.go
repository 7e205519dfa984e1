package routes

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"os"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/wire"
)

// abandonedAfter is how long a tunnel lasts without a read call, in case its close message was lost. A gateway reads
// again as soon as its client has accepted the previous chunk.
const abandonedAfter = 3 * time.Minute

// tunnels holds a host's ends of tunnels. It is the net.Listener of the HTTP server.
type tunnels struct {
	accepted chan net.Conn
	closed   chan struct{}
	close    func() // closes closed, once

	mu     sync.Mutex
	open   map[tunnelID]*tunnel // guarded by mu, like the fields below
	paused int
	idle   chan struct{} // closed while open is empty
}

type tunnelID struct {
	link *link.Link
	n    uint64
}

// tunnel is a pipe to the HTTP server. It counts as open until both ends are closed, so handlers that hang stay limited.
type tunnel struct {
	net.Conn          // the gateway's end
	closedEnds int    // guarded by tunnels.mu
	hangUp     func() // closes the gateway's end, once
	timer      *time.Timer
}

// serverEnd is the HTTP server's end of a tunnel.
type serverEnd struct {
	net.Conn
	client Client
	closed func()
}

// Close implements net.Conn.
func (e serverEnd) Close() error {
	e.closed()
	return e.Conn.Close()
}

func newTunnels(mesh *link.Mesh) *tunnels {
	t := &tunnels{accepted: make(chan net.Conn), closed: make(chan struct{}), open: map[tunnelID]*tunnel{}, idle: make(chan struct{})}
	close(t.idle)
	t.close = sync.OnceFunc(func() { close(t.closed) })
	mesh.OnCall(callOpen, t.handleOpen)
	mesh.OnCall(callWrite, t.handleWrite)
	mesh.OnCall(callRead, t.handleRead)
	mesh.OnMessage(kindClose, func(from *link.Link, body []byte) {
		if u, _, err := t.find(from, body); err == nil {
			u.hangUp()
		}
	})
	mesh.OnDown(func(l *link.Link, _ error) { t.hangUp(func(id tunnelID) bool { return id.link == l }) })
	return t
}

var (
	errEnded    = wire.Refuse(wire.CodeUnavailable, "the tunnel has ended")
	errStopping = wire.Refuse(wire.CodeUnavailable, "the host is stopping or restarting")
	errHostBusy = wire.Refuse(wire.CodeBusy, "the host has too many HTTP requests in flight")
)

func parseID(from *link.Link, body []byte) (id tunnelID, rest []byte, err error) {
	r := wire.NewReader(body)
	id, rest = tunnelID{from, r.U64("tunnel")}, r.Rest("data", chunkSize)
	return id, rest, r.Err()
}

func (t *tunnels) find(from *link.Link, body []byte) (u *tunnel, rest []byte, err error) {
	id, rest, err := parseID(from, body)
	t.mu.Lock()
	defer t.mu.Unlock()
	if u = t.open[id]; u == nil || err != nil {
		return nil, nil, errEnded
	}
	return u, rest, nil
}

func (t *tunnels) handleOpen(ctx context.Context, from *link.Link, body []byte) ([]byte, error) {
	id, rest, err := parseID(from, body)
	var client Client
	if err := errors.Join(err, json.Unmarshal(rest, &client)); err != nil {
		return nil, wire.Refuse(wire.CodeBadRequest, err.Error())
	}
	u, end, err := t.add(id, client)
	if err != nil {
		return nil, err
	}
	select {
	case t.accepted <- end:
		return nil, nil
	case <-t.closed:
	case <-ctx.Done():
	}
	u.hangUp()
	return nil, errors.Join(errStopping, end.Close())
}

func (t *tunnels) add(id tunnelID, client Client) (*tunnel, net.Conn, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.paused > 0:
		return nil, nil, errStopping
	case len(t.open) >= maxRequests || t.open[id] != nil:
		return nil, nil, errHostBusy
	case len(t.open) == 0:
		t.idle = make(chan struct{})
	}
	outer, inner := net.Pipe()
	u := &tunnel{Conn: outer}
	u.hangUp = sync.OnceFunc(func() {
		_ = outer.Close() // a pipe's Close cannot fail
		t.endClosed(id)
	})
	u.timer = time.AfterFunc(openTimeout+pollTimeout, u.hangUp) // the close message may have overtaken the call
	t.open[id] = u
	return u, serverEnd{inner, client, sync.OnceFunc(func() { t.endClosed(id) })}, nil
}

// endClosed is called once for each end of a tunnel.
func (t *tunnels) endClosed(id tunnelID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	u := t.open[id]
	if u.closedEnds++; u.closedEnds < 2 {
		return
	}
	u.timer.Stop()
	if delete(t.open, id); len(t.open) == 0 {
		close(t.idle)
	}
}

func (t *tunnels) handleWrite(_ context.Context, from *link.Link, body []byte) ([]byte, error) {
	u, data, err := t.find(from, body)
	if err != nil {
		return nil, err
	}
	if _, err := u.Write(data); err != nil { // it ends with the tunnel at the latest
		return nil, errEnded
	}
	return nil, nil
}

func (t *tunnels) handleRead(ctx context.Context, from *link.Link, body []byte) ([]byte, error) {
	u, _, err := t.find(from, body)
	if err != nil || u.SetReadDeadline(time.Now().Add(pollTimeout)) != nil {
		return nil, errEnded
	}
	u.timer.Reset(abandonedAfter)
	chunk := make([]byte, chunkSize)
	n, err := u.Read(chunk)
	if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		return nil, errEnded
	}
	awaitQueue(ctx, from)
	return chunk[:n], nil
}

// hangUp closes the gateway's end of the tunnels that match.
func (t *tunnels) hangUp(match func(tunnelID) bool) {
	var all []*tunnel
	t.mu.Lock()
	for id, u := range t.open {
		if match(id) {
			all = append(all, u)
		}
	}
	t.mu.Unlock()
	for _, u := range all {
		u.hangUp()
	}
}

// pause rejects new tunnels until resume is called, and waits for the open ones to end.
func (t *tunnels) pause(timeout time.Duration) (resume func()) {
	t.mu.Lock()
	t.paused++
	idle := t.idle
	t.mu.Unlock()
	select {
	case <-idle:
	case <-time.After(timeout):
	}
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.paused--
	}
}

// Accept implements net.Listener.
func (t *tunnels) Accept() (net.Conn, error) {
	select {
	case c := <-t.accepted:
		return c, nil
	case <-t.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (t *tunnels) Close() error {
	t.close()
	return nil
}

// Addr implements net.Listener.
func (t *tunnels) Addr() net.Addr { return &net.TCPAddr{} }
