//go:build linux

package load

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/limpet-games/limpet/internal/base/sys/socket"
)

// handshakes are the TLS handshakes of connections that are being made. Each has
// a goroutine, as it may have to wait; then the loop takes the connection over.
type handshakes struct {
	ctx   context.Context // ends with the loop
	stop  context.CancelFunc
	under sync.WaitGroup
	event int // an eventfd: some are made

	mu   sync.Mutex
	made []handshake // guarded by mu
}

type handshake struct {
	c      *Client
	cipher *cipher
	err    error
}

// eventID is the handshakes' eventfd where epoll tells of clients.
const eventID = -1

func (l *Loop) openHandshakes() (err error) {
	h := &l.handshakes
	if h.event, err = unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK); err != nil {
		return fmt.Errorf("create eventfd: %w", err)
	}
	h.ctx, h.stop = context.WithCancel(context.Background())
	ev := syscall.EpollEvent{Events: syscall.EPOLLIN, Fd: eventID}
	return syscall.EpollCtl(l.epoll, syscall.EPOLL_CTL_ADD, h.event, &ev)
}

// begin makes a connection for a client.
func (h *handshakes) begin(c *Client, to netip.AddrPort, from [4]byte, sessions tls.ClientSessionCache) {
	h.under.Go(func() {
		made, err := dialTLS(h.ctx, to, from, sessions)
		h.mu.Lock()
		defer h.mu.Unlock()
		h.made = append(h.made, handshake{c, made, err})
		unix.Write(h.event, []byte{1, 0, 0, 0, 0, 0, 0, 0})
	})
}

func (h *handshakes) take() []handshake {
	var b [8]byte
	unix.Read(h.event, b[:])
	h.mu.Lock()
	defer h.mu.Unlock()
	made := h.made
	h.made = nil
	return made
}

func (h *handshakes) close() {
	h.stop()
	h.under.Wait()
	for _, m := range h.take() {
		if m.err == nil {
			syscall.Close(m.cipher.fd)
		}
	}
	syscall.Close(h.event)
}

// secured takes over the connections whose handshakes are made.
func (l *Loop) secured() {
	for _, h := range l.handshakes.take() {
		if h.err != nil {
			l.joining--
			l.broke(h.c, h.err)
			continue
		}
		h.c.fd, h.c.cipher = h.cipher.fd, h.cipher
		h.cipher.write = func(p []byte) { l.write(h.c, p) }
		if l.failure = l.add(h.c, syscall.EPOLLIN); l.failure != nil {
			return
		}
		l.send(h.c, l.cfg.Protocol.Greet(l.scratch[:0], h.c))
	}
}

// cipher is the connection under a client's TLS.
type cipher struct {
	net.Conn // until the handshake is made
	tls      *tls.Conn
	fd       int
	drained  bool // all that had arrived is read
	write    func(p []byte)
}

func dialTLS(ctx context.Context, to netip.AddrPort, from [4]byte, sessions tls.ClientSessionCache) (*cipher, error) {
	d := net.Dialer{Timeout: time.Minute}
	if from != [4]byte{} {
		d.LocalAddr = &net.TCPAddr{IP: from[:]}
	}
	conn, err := d.DialContext(ctx, "tcp", to.String())
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	c := &cipher{Conn: conn}
	// The server's certificate is of this run, and signed by itself.
	c.tls = tls.Client(c, &tls.Config{ServerName: "bench", InsecureSkipVerify: true, ClientSessionCache: sessions})
	if err := c.tls.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	raw, err := conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		return nil, err
	}
	var failed error
	err = raw.Control(func(fd uintptr) { c.fd, failed = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0) })
	c.Conn = nil
	return c, errors.Join(err, failed)
}

// Read implements net.Conn. Once the handshake is made it does not wait.
func (c *cipher) Read(p []byte) (int, error) {
	switch {
	case c.Conn != nil:
		return c.Conn.Read(p)
	case c.drained:
		return 0, syscall.EAGAIN // with which TLS can go on
	}
	n, err := socket.Read(uintptr(c.fd), p)
	if err != nil {
		return 0, err
	}
	c.drained = n > 0 && n < len(p)
	return n, nil
}

// Write implements net.Conn.
func (c *cipher) Write(p []byte) (int, error) {
	if c.Conn != nil {
		return c.Conn.Write(p)
	}
	c.write(p)
	return len(p), nil
}
