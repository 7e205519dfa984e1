package socket

import (
	"io"
	"net/http"
	"sync/atomic"
	"time"
)

// transferStep is the number of bytes that a client must accept within each timeout.
const transferStep = 16 << 10

// staticTransfer is a response without a deadline for the whole. It fails only if the client stalls.
type staticTransfer struct {
	http.ResponseWriter
	timeout time.Duration
	// bodyDone is set when the read deadline belongs to the server again. One that expired then would cancel the request.
	bodyDone atomic.Bool
}

// extend renews the write deadline. If that fails, so does the next write.
func (t *staticTransfer) extend() {
	_ = http.NewResponseController(t.ResponseWriter).SetWriteDeadline(time.Now().Add(t.timeout))
}

// Write implements http.ResponseWriter.
func (t *staticTransfer) Write(p []byte) (n int, err error) {
	for {
		t.extend()
		m, err := t.ResponseWriter.Write(p[n:min(len(p), n+transferStep)])
		if n += m; err != nil || n == len(p) {
			return n, err
		}
	}
}

// FlushError supports http.ResponseController.
func (t *staticTransfer) FlushError() error {
	t.extend()
	return http.NewResponseController(t.ResponseWriter).Flush()
}

// Flush implements http.Flusher.
func (t *staticTransfer) Flush() { _ = t.FlushError() }

// Unwrap supports http.ResponseController.
func (t *staticTransfer) Unwrap() http.ResponseWriter { return t.ResponseWriter }

// finish gives the server time to write what it has buffered.
func (t *staticTransfer) finish() {
	t.bodyDone.Store(true)
	t.extend()
}

// upload is the request body of a transfer.
type upload struct {
	io.ReadCloser
	t *staticTransfer
}

// Read implements io.Reader.
func (u *upload) Read(p []byte) (int, error) {
	if !u.t.bodyDone.Load() {
		_ = http.NewResponseController(u.t.ResponseWriter).SetReadDeadline(time.Now().Add(u.t.timeout)) // or the read fails
	}
	n, err := u.ReadCloser.Read(p)
	if err != nil {
		u.t.bodyDone.Store(true)
	}
	return n, err
}
