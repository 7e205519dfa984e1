//go:build e2e

package pebble

import (
	"net"
	"os/exec"
	"strconv"
	"sync"
	"testing"
)

func TestFreePortIsFreeWhileProcessesStart(t *testing.T) {
	var starters sync.WaitGroup
	t.Cleanup(starters.Wait)
	for range 2 {
		starters.Go(func() {
			for t.Context().Err() == nil {
				if err := exec.Command("true").Run(); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	for range 500 {
		addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(FreePort(t)))
		ln, err := net.Listen("tcp", addr)
		must(t, err)
		must(t, ln.Close())
	}
}
