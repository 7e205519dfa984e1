package host_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/host"
)

// counter is a room in which all players press one button.
type counter struct {
	rooms.Base
	state struct{ Presses int }
}

func (c *counter) State() any         { return &c.state }
func (c *counter) Shared() rooms.View { return &c.state }

type Press struct{} // an input

func (c *counter) press(rooms.Room, rooms.Member, Press) error {
	c.state.Presses++
	return nil
}

var counterKind = rooms.Kind{
	Name:   "counter",
	New:    func() rooms.Handler { return &counter{} },
	Routes: []rooms.Route{rooms.OnInput((*counter).press)},
}

// This is a game's complete program. Run it with "limpet dev", which adds a gateway, a store and a playground.
func Example() {
	host.Main(counterKind)
}

// Command runs a room host with explicit arguments. Here it describes the kinds that it serves.
func ExampleCommand() {
	var out bytes.Buffer
	status := host.Command([]string{"describe"}, &out, os.Stderr, counterKind)

	var program struct{ Kinds []struct{ Kind string } }
	if err := json.Unmarshal(out.Bytes(), &program); err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println("exit status", status)
	for _, k := range program.Kinds {
		fmt.Println("serves", k.Kind)
	}
	// Output:
	// exit status 0
	// serves counter
}
