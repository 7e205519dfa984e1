package redisstore

import (
	"context"
	"errors"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/internal/base/sys/socket"
)

// progressBytes is how much of a reply shows that the server is still sending it.
const progressBytes = 64 << 10

// patientConn postpones its read deadline for as long as a large reply keeps arriving. The client sets one deadline for all
// replies of a pipeline, whatever their size, so a read that does not fit would fail in every attempt.
type patientConn struct {
	net.Conn
	timeout time.Duration // for each progressBytes

	mu       sync.Mutex
	deadline time.Time
	received int // since the deadline was set
}

// patientSocket lets the client check an idle connection, as it does with any that has no TLS.
type patientSocket struct {
	*patientConn
	check idleCheck
}

func (s patientSocket) SyscallConn() (syscall.RawConn, error) { return s.check, nil }

// idleCheck passes a socket to the client's check only if something has arrived. That check precedes every call, and wakes the
// runtime's monitor thread, which package socket avoids.
type idleCheck struct{ syscall.RawConn }

func (c idleCheck) Read(check func(fd uintptr) bool) error {
	return c.RawConn.Read(func(fd uintptr) bool { return socket.IsSilent(fd) || check(fd) })
}

type dialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// dialPatiently wraps the connections of dial, or of the client's default if that is nil.
func dialPatiently(dial dialFunc, timeout time.Duration) dialFunc {
	if dial == nil {
		dial = redis.NewDialer(&redis.Options{DialTimeout: ioTimeout})
	}
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		patient := &patientConn{Conn: socket.Direct(conn), timeout: timeout}
		plain, isPlain := conn.(syscall.Conn)
		if !isPlain {
			return patient, nil
		}
		raw, err := plain.SyscallConn()
		if err != nil {
			return nil, errors.Join(err, conn.Close())
		}
		return patientSocket{patient, idleCheck{raw}}, nil
	}
}

func (c *patientConn) SetDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.deadline, c.received = t, 0
	return c.Conn.SetDeadline(t)
}

func (c *patientConn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.deadline, c.received = t, 0
	return c.Conn.SetReadDeadline(t)
}

func (c *patientConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.received += n; err != nil || c.received < progressBytes || c.deadline.IsZero() {
		return n, err
	}
	c.received = 0
	if later := time.Now().Add(c.timeout); later.After(c.deadline) {
		c.deadline = later
		err = c.Conn.SetReadDeadline(later)
	}
	return n, err
}
