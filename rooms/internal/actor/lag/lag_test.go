package lag

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/parttest"
	"github.com/limpet-games/limpet/wire"
)

func TestViewIsLimitedByTheRoundTrip(t *testing.T) {
	b := parttest.New(t, rooms.Kind{MaxRewind: time.Second, ShareRate: 20}, rooms.Base{})
	l, m := New(b.Env, b.Members), b.Join(1, "")
	l.Attached(m)
	b.Pass(200 * time.Millisecond)
	l.Echo(m, l.trips[1].nonce)
	l.Claim(wire.Version(parttest.Start.Add(-time.Minute).UnixMilli()))
	if got, want := l.Accept(m), 300*time.Millisecond+viewSlack; got != want {
		t.Errorf("the view lies %v back, want %v", got, want)
	}
	l.Forget(1)
	if len(l.trips) > 0 {
		t.Error("a removed member keeps its measurements")
	}
}
