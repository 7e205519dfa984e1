package directory

import (
	"reflect"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/wire"
)

// TestRoomIsMadeWithSettings: they come to the host that makes the room, whoever asks and owns it. A host of the release
// before would leave them out: it is passed over.
func TestRoomIsMadeWithSettings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, 1)
		for i, n := range append(c.nodes, c.nodes...) {
			room := c.roomOn(c.hosts()[i%3], "arena")
			room += wire.RoomID(strings.Repeat("x", i))
			made := Made{Labels: map[string]string{"map": "reef"}, Settings: []byte("{}"), ID: wire.Instance{1, 2}}
			c.resolve(n, Request{Room: room, Mode: wire.ModeJoinOrCreate, Make: &made})
			made.OrJoin = true
			c.claims.mu.Lock()
			got := c.claims.rooms[room].made
			c.claims.mu.Unlock()
			if !reflect.DeepEqual(got, made) {
				t.Errorf("%s asked for %s: made with %+v", n.Self(), room, got)
			}
		}
	})
}

func TestMatchmakingCreatesTheRoomThatARequestDescribes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, 1)
		find := func(n int, room wire.RoomID, places int) wire.RoomID {
			return c.resolve(c.hosts()[n], Request{
				Room: room, Mode: wire.ModeAny, Filter: wire.Filter{Labels: map[string]string{"map": "reef"}, Seats: places},
				Make: &Made{Settings: []byte("{}"), ID: wire.Instance{1}},
			}).Room
		}
		for n := range c.hosts() {
			if got := find(n, wire.RoomID("arena/x"+strings.Repeat("x", n)), 2); got != "arena/x" {
				t.Errorf("host %d found %s", n, got)
			}
		}
		c.claims.mu.Lock()
		made := c.claims.rooms["arena/x"].made
		c.claims.mu.Unlock()
		if string(made.Settings) != "{}" || made.ID != (wire.Instance{1}) || made.Labels["map"] != "reef" {
			t.Errorf("it was created with %+v", made)
		}
		for range 2 { // the room reports the lack of seats, and a retry creates no other
			if got := find(0, "arena/large", seats+1); got != "arena/large" {
				t.Errorf("a large group found %s", got)
			}
		}
	})
}
