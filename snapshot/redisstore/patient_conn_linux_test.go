package redisstore

import (
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/test/support/wait"
)

func TestClientChecksOnlyAConnectionOnWhichSomethingHasArrived(t *testing.T) {
	for name, disturb := range map[string]func(net.Conn) error{
		"closed": net.Conn.Close,
		"written to": func(c net.Conn) error {
			_, err := c.Write([]byte(">"))
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			ln, err := net.Listen("tcp", "127.0.0.1:0")
			must(err)
			defer ln.Close()
			conn, err := dialPatiently(new(net.Dialer).DialContext, time.Second)(t.Context(), "tcp", ln.Addr().String())
			must(err)
			defer conn.Close()
			server, err := ln.Accept()
			must(err)
			defer server.Close()
			raw, err := conn.(syscall.Conn).SyscallConn()
			must(err)
			isChecked := func() (checked bool) {
				must(raw.Read(func(uintptr) bool { checked = true; return true }))
				return checked
			}
			if isChecked() {
				t.Error("a silent connection is checked")
			}
			must(disturb(server))
			wait.Until(t, "the check", isChecked)
			if !isChecked() {
				t.Error("looking has consumed what had arrived")
			}
		})
	}
}
