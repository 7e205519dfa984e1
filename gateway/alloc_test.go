//go:build !race && linux

// The race detector has pools give things up at random.

package gateway

import (
	"bufio"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/gateway/internal/socket/handshakes"
)

func TestAnInputDoesNotAllocate(t *testing.T) {
	send := newSender(t, true)
	for range 500 {
		send()
	}
	if got := testing.AllocsPerRun(1000, send); got > 0.5 {
		t.Errorf("%.2f allocations, want 0", got)
	}
}

func TestAdmittingAHandshakeAllocatesLittle(t *testing.T) {
	d, from := door{start(t).Gateway}, netip.MustParseAddr("203.0.113.9")
	r, err := http.ReadRequest(bufio.NewReader(strings.NewReader(handshakes.Browser)))
	must(t, err)
	got := testing.AllocsPerRun(200, func() {
		if _, no := d.Admit(r, from); no != nil {
			t.Fatal(no.Text)
		}
		d.Release(from)
	})
	if got > 8 {
		t.Errorf("%g allocations", got)
	}
}
