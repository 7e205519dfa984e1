package sim

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
)

// diary is a room that shares and sends what happens to it. Its inputs take a while.
type diary struct {
	rooms.Base
	state struct {
		Entries []string
		Count   int
	}
	busy chan<- struct{} `cbor:"-"`
}

func (d *diary) State() any         { return &d.state }
func (d *diary) Shared() rooms.View { return &d.state }
func (d *diary) Stop(r rooms.Room)  { d.write(r, "stop") }

func (d *diary) Input(r rooms.Room, _ rooms.Member, data []byte) error {
	d.write(r, string(data))
	notify(d.busy)
	time.Sleep(200 * time.Millisecond)
	return nil
}

func (d *diary) write(r rooms.Room, entry string) {
	d.state.Entries = append(d.state.Entries, entry)
	d.state.Count++
	r.All().Send([]byte(entry))
}

// The output of the interrupted step must precede that of Stop, whose delta builds on it.
func TestScriptedShutdownDuringAStep(t *testing.T) {
	for name, durability := range map[string]rooms.Durability{"journal": rooms.Journal(), "checkpoint": rooms.Checkpoint(time.Second)} {
		t.Run(name, func(t *testing.T) {
			runScript(t, 1, func(s *script) {
				const room = "diary/one"
				busy := make(chan struct{}, 1)
				s.serve(rooms.Kind{Name: "diary", New: func() rooms.Handler { return &diary{busy: busy} }, Routes: []rooms.Route{rooms.OnInput((*diary).Input)}, Durability: durability})
				var mu sync.Mutex
				var heard []string
				var seen diary
				tab, err := s.newPlayer("ann").open(room, nil, nil, func(r *client.Room, e client.Event) {
					mu.Lock()
					defer mu.Unlock()
					switch e := e.(type) {
					case *client.Message:
						heard = append(heard, string(e.Payload))
					case *client.Shared:
						if err := r.Sees(&seen.state); err != nil {
							s.failf(room, "its state is unreadable: %v", err)
						}
					}
				})
				s.must(err)
				defer tab.Close()
				time.Sleep(time.Second)
				_, err = tab.room.Send([]byte("input"))
				s.must(err)
				<-busy
				s.current(s.hosts[0]).stop()
				time.Sleep(time.Second)
				mu.Lock()
				defer mu.Unlock()
				if want := []string{"input", "stop"}; !slices.Equal(heard, want) || !slices.Equal(seen.state.Entries, want) || seen.state.Count != 2 {
					s.failf(room, "a member has received %q and sees %+v, want %q", heard, seen.state, want)
				}
			})
		})
	}
}
