// Pearls is a room host with two builds. The later one has one more field in all that its rooms exchange.
// It uses only what the last release has, so that it can be built from both.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/host"
)

// build is set to "earlier" by the linker.
var build string

// Hello is the same in both builds.
type Hello struct{ Text string }

// order is a command. Its response is the room's log.
type order struct{ Do, To string }

type oyster[Give any] struct {
	rooms.Base
	gift Give `cbor:"-"`
	log  []string
}

func (o *oyster[Give]) State() any { return &o.log }

func (o *oyster[Give]) command(r rooms.Room, data []byte) ([]byte, error) {
	var c order
	err := json.Unmarshal(data, &c)
	switch c.Do {
	case "hello":
		err = rooms.Send(r, "oyster/"+c.To, Hello{"hello"})
	case "give":
		err = rooms.Send(r, "oyster/"+c.To, o.gift)
	case "found":
		err = rooms.Transfer(r, rooms.To{Kind: "oyster", Name: c.To, Configure: []byte(`{"Text":"founded"}`)}, slices.Collect(r.Members)...)
	case "transfer":
		to := rooms.To{Kind: "oyster", Name: c.To, Join: func(rooms.Member) any { return o.gift }}
		err = rooms.Transfer(r, to, slices.Collect(r.Members)...)
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(o.log)
}

// Drain keeps one room on a draining host until it has logged a second event.
func (o *oyster[Give]) Drain(r rooms.Room, _ time.Duration) bool {
	return r.Name() != "joined" || len(o.log) > 1
}

func (o *oyster[Give]) configure(_ rooms.Room, h Hello) error {
	if h.Text != "" {
		o.log = append(o.log, h.Text)
	}
	return nil
}

func (o *oyster[Give]) hello(_ rooms.Room, _ string, h Hello) (any, error) {
	o.log = append(o.log, h.Text)
	return nil, nil
}

func (o *oyster[Give]) give(_ rooms.Room, _ string, g Give) (Give, error) {
	o.log = append(o.log, fmt.Sprint("got ", g))
	return o.gift, nil
}

func (o *oyster[Give]) gave(_ rooms.Room, _ string, _, reply Give, err error) {
	o.log = append(o.log, fmt.Sprint("reply ", reply, err))
}

func (o *oyster[Give]) join(_ rooms.Room, _ rooms.Member, data, _ Give) error {
	o.log = append(o.log, fmt.Sprint("joined ", data))
	return nil
}

func serve[Give any](gift Give) {
	admit := func(ctx context.Context, a rooms.Applicant) (reply Give, err error) {
		if a.From == "" {
			err = a.Lookup(ctx, "oyster/looked-up", gift, &reply)
		}
		return reply, err
	}
	host.Main(rooms.Kind{
		Name: "oyster", New: func() rooms.Handler { return &oyster[Give]{gift: gift} }, Durability: rooms.Journal(), EmptyAfter: time.Hour,
		CreatedBy: rooms.Clients,
		Routes: []rooms.Route{
			rooms.OnMessage((*oyster[Give]).hello), rooms.OnMessage((*oyster[Give]).give), rooms.OnReply((*oyster[Give]).gave),
			rooms.OnAdmit(admit, (*oyster[Give]).join), rooms.OnConfigure((*oyster[Give]).configure), rooms.OnCommand((*oyster[Give]).command),
		},
	})
}

func main() {
	if build == "earlier" {
		type Give struct{ Shells int }
		serve(Give{1})
	} else {
		type Give struct{ Shells, Pearls int }
		serve(Give{1, 2})
	}
}
