package sim

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/client"
)

// commuter is the only player in a turnstile.
type commuter struct {
	*tab
	s    *script
	sent int

	answer      atomic.Value // the room's last message
	disturbance atomic.Value // the last event that a deploy must not cause
	unsaved     atomic.Bool  // it was told that its inputs do not become durable
}

func (s *script) newCommuter(room string) *commuter {
	c := &commuter{s: s}
	var err error
	c.tab, err = s.newPlayer("commuter").open(room, nil, nil, func(_ *client.Room, e client.Event) {
		switch e := e.(type) {
		case *client.Message:
			c.answer.Store(string(e.Payload))
		case *client.Store:
			c.unsaved.Store(!e.Running)
		case *client.Dropped, *client.Rewound, *client.Gap, *client.Skipped, *client.Left:
			c.disturbance.Store(fmt.Sprintf("%T %+v", e, e))
		}
	})
	s.must(err)
	return c
}

func (c *commuter) send() {
	c.sent++
	_, err := c.room.Send([]byte("pass"))
	c.s.must(err)
}

// pass sends an input, and checks that the room has then counted each input once.
func (c *commuter) pass() {
	c.s.t.Helper()
	c.send()
	if !eventually(time.Minute, func() bool { return c.answer.Load() == fmt.Sprint(c.sent) }) {
		c.s.t.Fatalf("%s has counted %v of %d inputs", c.room.ID(), c.answer.Load(), c.sent)
	}
}

type commuters []*commuter

func (all commuters) pass() {
	for _, c := range all {
		c.s.t.Helper()
		c.pass()
	}
}

func (all commuters) wantUndisturbed() {
	for _, c := range all {
		c.s.t.Helper()
		if e := c.disturbance.Load(); e != nil {
			c.s.t.Errorf("the player in %s got %s", c.room.ID(), e)
		}
	}
}

func (all commuters) close() {
	for _, c := range all {
		c.Close()
	}
}

func (s *script) moveTo(room string, n *node) {
	if s.hostOf(room) != n {
		s.request(http.MethodPost, "/v1/move", fmt.Sprintf(`{"room":%q,"to":%q}`, room, n.name))
	}
}
