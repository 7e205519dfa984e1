package routes

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/link"
)

const (
	openTimeout = 2 * time.Second
	// responseTimeout is how long a handler may take, without reading the request, to begin its response.
	responseTimeout = time.Minute
)

var errNoResponse = errors.New("the handler has not responded within " + responseTimeout.String())

// stream is a gateway's end of a tunnel. One goroutine may read while another writes.
type stream struct {
	link   *link.Link
	id     []byte
	ctx    context.Context
	cancel context.CancelCauseFunc
	unread []byte

	mu      sync.Mutex
	waiting *time.Timer // for the response; nil once it has begun; guarded by mu
}

// openStream opens a tunnel, which ends with ctx at the latest.
func openStream(ctx context.Context, l *link.Link, client Client) (*stream, error) {
	description, err := json.Marshal(client)
	if err != nil {
		return nil, err
	}
	s := &stream{link: l, id: binary.BigEndian.AppendUint64(nil, rand.Uint64())}
	s.ctx, s.cancel = context.WithCancelCause(ctx)
	context.AfterFunc(s.ctx, func() { _ = l.Send(kindClose, s.id, nil) }) // otherwise abandonedAfter applies
	if _, err := s.call(callOpen, description, openTimeout); err != nil {
		s.cancel(err)
		return nil, err
	}
	return s, nil
}

func (s *stream) call(kind uint8, data []byte, timeout time.Duration) ([]byte, error) {
	if s.ctx.Err() != nil {
		return nil, context.Cause(s.ctx)
	}
	ctx, cancel := context.WithTimeout(s.ctx, timeout)
	defer cancel()
	reply, err := s.link.Call(ctx, kind, slices.Concat(s.id, data))
	if err != nil && s.ctx.Err() != nil {
		err = context.Cause(s.ctx)
	}
	return reply, err
}

// Write implements io.Writer.
func (s *stream) Write(p []byte) (n int, err error) {
	for chunk := range slices.Chunk(p, chunkSize) {
		awaitQueue(s.ctx, s.link)
		if _, err := s.call(callWrite, chunk, 2*responseTimeout); err != nil {
			return n, err
		}
		n += len(chunk)
		s.mu.Lock()
		if s.waiting != nil {
			s.waiting.Reset(responseTimeout)
		}
		s.mu.Unlock()
	}
	return n, nil
}

// Read implements io.Reader. It never returns io.EOF: only HTTP's framing marks a response as complete.
func (s *stream) Read(p []byte) (n int, err error) {
	for len(s.unread) == 0 {
		if s.unread, err = s.call(callRead, nil, 2*pollTimeout); err != nil {
			return 0, err
		}
	}
	n = copy(p, s.unread)
	s.unread = s.unread[n:]
	return n, nil
}

// exchange sends a request and returns its response. The tunnel ends when it fails, or with the context of openStream.
func (s *stream) exchange(r *http.Request) (*http.Response, error) {
	s.waiting = time.AfterFunc(responseTimeout, func() { s.cancel(errNoResponse) })
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.waiting.Stop()
		s.waiting = nil
	}()
	out := r.Clone(s.ctx)
	if out.Close = true; r.Body != nil {
		out.Body = requestBody{r.Body, s}
	}
	// A handler may respond without reading the body, so the response decides. Write ends with the tunnel or the client's
	// connection.
	go func() { _ = out.Write(s) }()
	for in := bufio.NewReader(s); ; {
		resp, err := http.ReadResponse(in, r)
		if err != nil {
			s.cancel(err)
			return nil, context.Cause(s.ctx)
		}
		if resp.StatusCode >= http.StatusOK {
			return resp, nil
		}
	}
}

// bodyError is a failure to read a request from the client.
type bodyError struct{ error }

func (e bodyError) Unwrap() error { return e.error }

// requestBody ends the tunnel if the client fails to send its request.
type requestBody struct {
	io.Reader
	s *stream
}

// Read implements io.Reader.
func (b requestBody) Read(p []byte) (int, error) {
	n, err := b.Reader.Read(p)
	if err != nil && err != io.EOF && !errors.Is(err, http.ErrBodyReadAfterClose) { // closed if the response has begun
		b.s.cancel(bodyError{err})
	}
	return n, err
}

// Close implements io.Closer. The gateway's HTTP server closes the body.
func (requestBody) Close() error { return nil }
