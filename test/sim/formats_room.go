package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/limpet-games/limpet/rooms"
)

// wharfBooks is the state of a wharf. It is the same in all builds.
type wharfBooks struct {
	Items   int // received, less sent
	Sent    int
	Open    map[string]int // the items of messages and transfers without an outcome, by ID
	Last    map[string]int // the number of each sender's last message
	Sailing string         // the ID of the last transfer
	Ballast []string       `json:"-" cbor:"Ballast"`
}

// shipment is a command to send a message, or an input that asks for a transfer.
type shipment struct{ ID, To string }

// wharf is a room that exchanges items with others, in messages, replies and transfers.
type wharf struct {
	rooms.Base
	w       *changedFormats `cbor:"-"`
	process *process        `cbor:"-"`
	format  wharfFormat     `cbor:"-"`
	books   wharfBooks
}

func (h *wharf) State() any { return &h.books }

func (h *wharf) Start(r rooms.Room, _ rooms.Start) {
	for r.Name() == "large" && len(h.books.Ballast) < 400 {
		h.books.Ballast = append(h.books.Ballast, fmt.Sprint("a sack of sand with the number ", len(h.books.Ballast)))
	}
}

// Command sends a shipment. It responds to an empty one with the books.
func (h *wharf) Command(r rooms.Room, data []byte) ([]byte, error) {
	var s shipment
	if err := json.Unmarshal(data, &s); err != nil {
		return nil, err
	}
	if s.To == "" {
		return json.Marshal(h.books)
	}
	return nil, rooms.Send(r, s.To, h.load(r, s.ID, r.Rand().IntN(len(h.format.loaders))))
}

func (h *wharf) Input(r rooms.Room, m rooms.Member, data []byte) error {
	var s shipment
	if err := json.Unmarshal(data, &s); err != nil {
		panic(err)
	}
	if s.To == "" {
		return nil
	}
	if s.To == roomID(r) {
		s.To = wharfAfter(s.To)
	}
	kind, name, _ := strings.Cut(s.To, "/")
	cargo := h.load(r, s.ID, 0)
	h.books.Sailing = s.ID
	if err := rooms.Transfer(r, rooms.To{Kind: kind, Name: name, Join: func(rooms.Member) any { return cargo }}, m); err != nil {
		panic(err)
	}
	return nil
}

// load takes items for a message or a transfer.
func (h *wharf) load(r rooms.Room, id string, loader int) any {
	h.books.Sent++
	cargo := h.format.loaders[loader](waybill{ID: id, Number: h.books.Sent}, r.Rand().IntN)
	h.books.Open[id] = reshape[freight](cargo).items()
	h.books.Items -= h.books.Open[id]
	h.w.departed(id, h.process)
	return cargo
}

// conclude takes the items of a shipment back if it has failed.
func (h *wharf) conclude(r rooms.Room, id string, err error) {
	items, open := h.books.Open[id]
	if !open {
		h.w.s.failf(roomID(r), "has an outcome for %s, which is not open: %v", id, err)
	}
	delete(h.books.Open, id)
	if err != nil {
		h.books.Items += items
		h.w.returned(roomID(r), id, err)
	}
}

func (h *wharf) TransferDone(r rooms.Room, t rooms.TransferResult) {
	h.conclude(r, h.books.Sailing, t.Err)
}

// receiveFreight takes the items of a message, and replies with others.
func receiveFreight[T any](h *wharf, r rooms.Room, from string, message T) (T, error) {
	f := h.w.unload(roomID(r), "message", message)
	if last := h.books.Last[from]; f.Waybill.Number <= last {
		h.w.s.failf(roomID(r), "got message %d of %s after %d", f.Waybill.Number, from, last)
	}
	h.books.Last[from] = f.Waybill.Number
	h.w.arrived(f.Waybill.ID, h.process)
	reply := loadFreight[T](f.Waybill, r.Rand().IntN)
	h.books.Items += f.items() - reshape[freight](reply).items()
	return reply, nil
}

func settleFreight[T any](h *wharf, r rooms.Room, _ string, sent, reply T, err error) {
	h.books.Items += h.w.unload(roomID(r), "reply", reply).items()
	h.conclude(r, h.w.unload(roomID(r), "own message", sent).Waybill.ID, err)
}

// inspectWharf returns an admission that looks up another wharf.
func inspectWharf[T any](w *changedFormats) func(context.Context, rooms.Applicant) (T, error) {
	return func(ctx context.Context, a rooms.Applicant) (reply T, err error) {
		if a.From != "" {
			err = a.Lookup(ctx, wharfAfter(a.Room), loadFreight[T](waybill{ID: "inspection"}, rand.IntN), &reply)
		}
		return reply, err
	}
}

func answerInspection[T any](h *wharf, r rooms.Room, _ string, lookup T) (T, error) {
	f := h.w.unload(roomID(r), "lookup", lookup)
	return loadFreight[T](f.Waybill, newRandom(uint64(h.books.Sent), "inspection").IntN), nil
}

func landAtWharf[T, Admitted any](h *wharf, r rooms.Room, m rooms.Member, cargo T, _ Admitted) error {
	if rooms.LedFrom(m) == "" {
		return nil
	}
	f := h.w.unload(roomID(r), "transfer", cargo)
	h.books.Items += f.items()
	h.w.arrived(f.Waybill.ID, h.process)
	return nil
}
