package gateway

import (
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/pressure"
	"github.com/limpet-games/limpet/wire"
)

func TestUnderPressure(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		var level atomic.Int32
		set := func(l pressure.Level) { level.Store(int32(l)) }
		n := start(t, func(c *Config) { c.Pressure = func() pressure.Level { return pressure.Level(level.Load()) } })
		h := startHost(t, "h#1")
		n.dir.put(h.at(room, 10))
		member := n.connect()
		member.join(h, 10)
		set(pressure.NoRooms)
		p := n.connect()
		p.send(wire.Join{Ref: 1, Mode: wire.ModeJoinOrCreate, Kind: "chat", Name: "another"})
		if e := p.nextError(wire.CodeBusy); e.RetryMS < 2000 {
			t.Errorf("retry in %d ms", e.RetryMS)
		}
		p.join(h, 10) // a room that is there already
		set(pressure.NoConnections)
		_, resp, err := n.dialer().Dial(n.url, nil)
		if err == nil || resp.StatusCode != http.StatusServiceUnavailable || resp.Header.Get("Retry-After") == "" {
			t.Errorf("a new connection: %v, %v", resp, err)
		}
		time.Sleep(10 * time.Millisecond) // silence is counted in milliseconds
		p.nothingMore()
		set(pressure.CutSlowest)
		if code := member.closed(); code != int(wire.CloseSlow) { // silent for longer than p
			t.Errorf("closed with %d", code)
		}
		set(pressure.None)
		n.connect()
	})
}
