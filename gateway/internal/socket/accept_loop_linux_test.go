package socket

import (
	"testing"

	"golang.org/x/sys/unix"

	"github.com/limpet-games/limpet/gateway/internal/socket/handshakes"
)

func TestAbandonedConnections(t *testing.T) {
	for _, c := range []struct {
		sent                 string
		secure, hungUp, want bool
	}{
		{handshakes.Good, false, true, true},
		{handshakes.Good, false, false, false},
		{"GET /healthz HTTP/1.1\r\nHost: game.example\r\n\r\n", false, true, false},
		{"\x16", true, true, true},
		{"\x16", true, false, false},
	} {
		fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0)
		must(t, err)
		_, err = unix.Write(fds[0], []byte(c.sent))
		must(t, err)
		if c.hungUp {
			must(t, unix.Shutdown(fds[0], unix.SHUT_WR))
		}
		if got := abandoned(uintptr(fds[1]), c.secure); got != c.want {
			t.Errorf("%+v: %t", c, got)
		}
		must(t, unix.Close(fds[0]))
		must(t, unix.Close(fds[1]))
	}
}
