package opshttp

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/rs/zerolog"
)

// maxUnread is the maximum number of bytes read and discarded from a rejected request.
const maxUnread = 16 << 20

// NewHTTPServer returns an HTTP server with timeouts and a header size limit.
func NewHTTPServer(h http.Handler, log zerolog.Logger) *http.Server {
	return &http.Server{
		Handler:           discardingUnread(h),
		ReadHeaderTimeout: 5 * time.Second,
		ReadTimeout:       15 * time.Second,
		WriteTimeout:      30 * time.Second,
		IdleTimeout:       620 * time.Second, // longer than load balancers keep idle connections
		MaxHeaderBytes:    16 << 10,
		ErrorLog:          StdLog(log, zerolog.DebugLevel),
	}
}

// discardingUnread drains the part of a request body that h did not read. Closing a socket with unread bytes resets it,
// so a client that is still sending would see a reset instead of the response. net/http drains only connections that it
// keeps alive.
func discardingUnread(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength == 0 {
			h.ServeHTTP(w, r)
			return
		}
		body := &watchedBody{ReadCloser: r.Body}
		watched := *r // net/http needs to find its own body in r
		watched.Body = body
		h.ServeHTTP(w, &watched)
		// A client that expects "100 Continue" sends no body until the handler has read from it.
		if r.Header.Get("Expect") == "" || body.read {
			_, _ = io.Copy(io.Discard, http.MaxBytesReader(w, body, maxUnread)) // the connection ends if that fails
		}
	})
}

// watchedBody records whether a request body has been read.
type watchedBody struct {
	io.ReadCloser
	read bool
}

// Read implements io.Reader.
func (b *watchedBody) Read(p []byte) (int, error) {
	b.read = true
	return b.ReadCloser.Read(p)
}

// ErrBodyTooBig is returned by ReadBody for a body that exceeds the limit.
var ErrBodyTooBig = errors.New("request body too large")

// ReadBody reads a request body of at most limit bytes. If Content-Length exceeds the limit, it reads nothing.
func ReadBody(r *http.Request, limit int) ([]byte, error) {
	if r.ContentLength > int64(limit) {
		return nil, ErrBodyTooBig
	}
	body := bytes.NewBuffer(make([]byte, 0, max(r.ContentLength, 0)+bytes.MinRead)) // growing would take thrice the size
	_, err := body.ReadFrom(io.LimitReader(r.Body, int64(limit)+1))
	if body.Len() > limit {
		return nil, ErrBodyTooBig
	}
	return body.Bytes(), err
}

// Serve serves until ctx is done, then shuts down gracefully. It closes the connections that are still active after
// grace.
func Serve(ctx context.Context, srv *http.Server, ln net.Listener, grace time.Duration) error {
	ended := make(chan error, 1)
	go func() { ended <- srv.Serve(ln) }()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
	}
	limit, cancel := context.WithTimeout(context.WithoutCancel(ctx), grace)
	defer cancel()
	if srv.Shutdown(limit) != nil {
		srv.Close()
	}
	if err := <-ended; !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// StdLog adapts l to the standard log package. Every line gets the given level, which should be low because untrusted
// clients can trigger such lines.
func StdLog(l zerolog.Logger, level zerolog.Level) *log.Logger {
	return log.New(lineWriter{l, level}, "", 0)
}

type lineWriter struct {
	log   zerolog.Logger
	level zerolog.Level
}

func (w lineWriter) Write(p []byte) (int, error) {
	w.log.WithLevel(w.level).Msg(strings.TrimSpace(string(p)))
	return len(p), nil
}
