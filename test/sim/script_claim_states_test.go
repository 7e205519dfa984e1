package sim

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// scroll is a room that records and repeats its inputs.
type scroll struct {
	rooms.Base
	state struct {
		Title string
		Lines []string
	}
}

var scrollRoutes = []rooms.Route{rooms.OnInput((*scroll).Input), rooms.OnRequest((*scroll).Request)}

func (d *scroll) State() any { return &d.state }

func (d *scroll) Input(r rooms.Room, _ rooms.Member, data []byte) error {
	if string(data) == "close" {
		r.Close("the scroll is full")
		return nil
	}
	d.state.Lines = append(d.state.Lines, string(data))
	r.All().Send(data)
	return nil
}

func (d *scroll) Request(rooms.Room, rooms.Member, []byte) ([]byte, error) {
	return []byte(strings.Join(d.state.Lines, " ")), nil
}

const scrollRoom = "scroll/one"

// claimScript is a script with one player in a scroll.
type claimScript struct {
	*script
	host   *node
	tab    *tab
	empty  *replica     // from before the room existed
	losses atomic.Int32 // rewinds and gaps that the player has seen
}

func newClaimScript(s *script) *claimScript {
	s.serve(rooms.Kind{Name: "scroll", Durability: rooms.Checkpoint(time.Second), Grace: longGrace,
		New: func() rooms.Handler { return new(scroll) }, Routes: scrollRoutes})
	c := &claimScript{script: s, empty: s.replicate()}
	var err error
	c.tab, err = s.newPlayer("ann").open(scrollRoom, nil, nil, func(_ *client.Room, e client.Event) {
		switch e.(type) {
		case *client.Rewound, *client.Gap:
			c.losses.Add(1)
		}
	})
	s.must(err)
	c.host = s.hostOf(scrollRoom)
	return c
}

func (c *claimScript) send(line string) {
	_, err := c.tab.room.Send([]byte(line))
	c.must(err)
}

func (c *claimScript) post(path, body string) {
	c.background.Go(func() { c.callNode(c.host, http.MethodPost, path, "", body) })
}

func (c *claimScript) migrate() {
	c.post("/v1/move", fmt.Sprintf(`{"room":%q,"to":%q}`, scrollRoom, c.hostAfter(c.host).name))
}

// migrateToSilentHost keeps the room paused, because its target does not confirm that it has given up.
func (c *claimScript) migrateToSilentHost() {
	target := c.hostAfter(c.host)
	sent := c.at("move.sent", func(*process) {
		c.cut(12*time.Second, func(from, to string) bool { return from == c.host.ip && to == target.ip })
	})
	c.migrate()
	sent()
}

func (c *claimScript) importTitle() {
	c.post("/v1/data/import", fmt.Sprintf(`{"room":%q,"field":"Title","force":true,"state":"new"}`, scrollRoom))
}

func (c *claimScript) loseRoom() { c.failOver(c.empty) }

func (c *claimScript) outlastLease() { c.outage(c.r, 4*time.Second) }

func (c *claimScript) isolateHost() {
	c.partition(15*time.Second, func(from, to string) bool { return from == c.host.ip || to == c.host.ip })
}

// The store executes each request that changes a claim, but its response is lost until something else has gone wrong too.
func TestScriptedTroubleWhileAClaimChanges(t *testing.T) {
	type step struct {
		name string
		do   func(*claimScript)
	}
	for _, request := range []struct {
		step
		method string // of the store
		closes bool
	}{
		{step{"migration", (*claimScript).migrate}, "HandOff", false},
		{step{"migration and close", (*claimScript).migrate}, "HandOff", true},
		{step{"migration to a silent host", (*claimScript).migrateToSilentHost}, "HandOff", false},
		{step{"import", (*claimScript).importTitle}, "HandOff", false},
		{step{"restore", (*claimScript).loseRoom}, "Claim", false},
		{step{"close", func(*claimScript) {}}, "Close", true},
	} {
		for _, trouble := range []struct {
			step
			mayRewind bool
		}{
			{step{"outage", (*claimScript).outlastLease}, false},
			{step{"rollback", (*claimScript).loseRoom}, false},
			{step{"takeover", (*claimScript).isolateHost}, true},
		} {
			if request.name == "restore" && trouble.mayRewind { // the store and the host would lose the room together
				continue
			}
			t.Run(request.name+"/"+trouble.name, func(t *testing.T) {
				runScript(t, 2, func(s *script) {
					c := newClaimScript(s)
					defer c.tab.Close()
					c.send("one")
					time.Sleep(2 * time.Second)
					s.current(c.host).unanswered.Store(&request.method)
					request.do(c)
					time.Sleep(1500 * time.Millisecond)
					c.send("two")
					if request.closes {
						c.send("close")
					}
					time.Sleep(100 * time.Millisecond)
					trouble.do(c)
					time.Sleep(2 * time.Second)
					s.current(c.host).unanswered.Store(nil)
					time.Sleep(10 * time.Second)

					if request.closes {
						c.wantClosed(trouble.mayRewind)
					} else {
						c.wantLines("one two")
					}
					if n := c.losses.Load(); n > 0 && !trouble.mayRewind {
						s.failf(scrollRoom, "its player has seen %d rewinds or gaps", n)
					}
				})
			})
		}
	}
}

// wantClosed checks that the room has ended. Only the host that closed it can tell the player why.
func (c *claimScript) wantClosed(hostWasLost bool) {
	why := c.tab.over()
	if why == nil || (!hostWasLost && !hasCode(why, wire.CodeRoomClosed)) {
		c.failf(scrollRoom, "has closed, and its player was told: %v", why)
	}
	if n := c.hostOf(scrollRoom); n != nil {
		c.failf(scrollRoom, "has closed, and still runs on %s", n.name)
	}
}

// wantLines checks what the room has, and that it can be saved.
func (c *claimScript) wantLines(want string) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	if got, err := c.tab.room.Request(ctx, []byte("read")); string(got) != want {
		c.failf(scrollRoom, "has %q (%v), want %q", got, err, want)
	}
	time.Sleep(2 * time.Second)
	if st := c.tab.room.Status(); st.Durable != st.Sent {
		c.failf(scrollRoom, "has stored %d of %d inputs", st.Durable, st.Sent)
	}
}
