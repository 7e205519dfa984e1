// Command mishaps is a room host whose builds damage players' data in different ways. The file $BUILD_FILE names the build.
package main

import (
	"log"
	"os"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/host"
)

type state struct {
	Gold    int
	Items   map[string]int
	Friends []string
	Visits  int
}

// renamed is state with another stored name for its gold.
type renamed struct {
	Gold    int `cbor:"Coins"`
	Items   map[string]int
	Friends []string
	Visits  int
}

type hero struct {
	rooms.Base
	build string `cbor:"-"`
	state state
}

func (h *hero) State() any {
	if h.build == "renames" {
		return (*renamed)(&h.state)
	}
	return &h.state
}

func (h *hero) Start(rooms.Room, rooms.Start) {
	if h.state.Items == nil || h.build == "resets" {
		h.state.Items = map[string]int{"stick": 1}
	}
}

// Play is a command that adds gold, a gem and a friend.
type Play struct{ Friend string }

func (h *hero) play(_ rooms.Room, p Play) (any, error) {
	h.state.Gold += 100
	h.state.Items["gem"]++
	h.state.Friends = append(h.state.Friends, p.Friend)
	return nil, nil
}

// Visit is a command that should only be counted.
type Visit struct{}

func (h *hero) visit(r rooms.Room, _ Visit) (any, error) {
	h.state.Visits++
	switch h.build {
	case "resets": // a journaled room that was handed over ignores what its Start has changed
		h.Start(r, rooms.Start{})
	case "inflates":
		h.state.Gold *= 1000
	case "truncates":
		h.state.Friends = h.state.Friends[len(h.state.Friends)-1:]
	case "closes":
		r.Close("tidying up")
	}
	return nil, nil
}

func main() {
	name, err := os.ReadFile(os.Getenv("BUILD_FILE"))
	if err != nil {
		log.Fatal(err)
	}
	build := string(name)
	version.Stamp(build)
	kind := rooms.Kind{Name: "hero", PerUser: true, Durability: rooms.Journal(), EmptyAfter: 2 * time.Second,
		New:    func() rooms.Handler { return &hero{build: build} },
		Routes: []rooms.Route{rooms.OnCommand((*hero).play), rooms.OnCommand((*hero).visit)}}
	if build == "expires" {
		kind.KeepFor = 2 * time.Second
	}
	host.Main(kind)
}
