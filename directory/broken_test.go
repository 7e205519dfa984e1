package directory

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/wire"
)

// Who asks for a room that can't run hears so at once, however few hosts there are:
// that it is broken, or that its kind is on all of them.
func TestBrokenRoomsAreAnsweredAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2, 1)
		for _, code := range []wire.Code{wire.CodeRoomBroken, wire.CodeKindUnavailable} {
			for _, h := range c.hosts() {
				h.host.refuse.Store(&wire.Error{Code: code, RetryMS: 2000, Text: "it keeps failing"})
			}
			began := time.Now()
			_, err := resolve(c.gateways()[0], Request{Room: wire.RoomID("chat/" + code.String()), Mode: wire.ModeJoinOrCreate})
			if e := wire.CodeOf(err); e == nil || e.Code != wire.CodeRoomBroken || e.RetryMS != 2000 || e.Text != "it keeps failing" {
				t.Errorf("%s: %v", code, err)
			}
			if took := time.Since(began); took > 2*time.Second {
				t.Errorf("%s: answered after %s", code, took)
			}
		}
	})
}
