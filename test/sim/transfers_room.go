package sim

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/test/support/oldlead"
)

// bag is what a traveler carries from room to room.
type bag struct {
	Trips int
	Items int // the sum of the items of all trips
}

// trip asks a zone to put an item into the sender's bag and transfer the sender.
type trip struct {
	After int // the number of earlier trips: a zone ignores a trip that has been made
	Item  int
	To    string
}

// zoneView is what a zone's members see. It changes at every tick.
type zoneView struct {
	Room     string
	Recent   []int
	Checksum uint32
	Bag      rooms.Own[bag]
}

func (v *zoneView) checksum() uint32 { return uint32(xxhash.Sum64String(fmt.Sprint(v.Room, v.Recent))) }

// matchKind is the kind of zones that are made for one visit: they lock themselves, and close when the visitor moves on.
const matchKind = "match"

// zone is a room of the ring, or a match.
type zone struct {
	view     zoneView
	tickTime time.Duration `cbor:"-"` // how long a tick keeps the room busy, so that events queue up behind it
}

func (z *zone) State() any { return &z.view }

func (z *zone) Shared() rooms.View {
	z.view.Checksum = z.view.checksum()
	return &z.view
}

func (z *zone) Start(r rooms.Room, _ rooms.Start) {
	z.view.Room = r.Kind() + "/" + r.Name()
	r.SetLocked(r.Kind() == matchKind)
}

func (z *zone) Tick(r rooms.Room, _ time.Duration) {
	z.view.Recent = append(z.view.Recent[max(0, len(z.view.Recent)-r.Rand().IntN(6)):], r.Rand().IntN(1000))
	time.Sleep(z.tickTime)
}

func (z *zone) Join(_ rooms.Room, m rooms.Member, data []byte) error {
	var b bag
	if rooms.LedFrom(m) != "" {
		if err := json.Unmarshal(data, &b); err != nil {
			return err
		}
	}
	z.view.Bag[m.ID()] = b
	return nil
}

func (z *zone) Input(r rooms.Room, m rooms.Member, data []byte) error {
	if _, err := z.Request(r, m, data); err != nil {
		panic(err)
	}
	return nil
}

func (z *zone) Request(r rooms.Room, m rooms.Member, data []byte) ([]byte, error) {
	var t trip
	b := z.view.Bag[m.ID()]
	if err := json.Unmarshal(data, &t); err != nil || t.After != b.Trips {
		return data, err
	}
	next := mustJSON(bag{b.Trips + 1, b.Items + t.Item})
	kind, name, _ := strings.Cut(t.To, "/")
	_, err := oldlead.Start(r, rooms.To{Kind: kind, Name: name, Join: func(rooms.Member) any { return next }}, m)
	if r.Kind() == matchKind {
		r.SetLabels(map[string]string{usedLabel: "yes"})
		r.Close("over")
	}
	return data, err
}

func (z *zone) Leave(_ rooms.Room, m rooms.Member, _ rooms.Reason) { delete(z.view.Bag, m.ID()) }

// Command lists the bags.
func (z *zone) Command(rooms.Room, []byte) ([]byte, error) { return json.Marshal(z.view.Bag) }
