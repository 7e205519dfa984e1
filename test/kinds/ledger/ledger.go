// Package ledger is a room kind for end-to-end tests. It records every input in the order of application and broadcasts
// it. Once per second it also broadcasts a pulse that depends only on its ticks and its random source, and it sends
// unreliable messages more often.
package ledger

import (
	"encoding/json"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// Input is a client's message: its own name and count, apart from the
// protocol's numbering, so that the record does not rest on what it checks.
type Input struct {
	Client string `json:"c"`
	N      uint64 `json:"n"`
}

// Poison is an input on which a ledger's code fails.
const Poison = "poison"

// Doom is an input after which every tick of the room fails in that process.
const Doom = "doom"

// doomed is the kind and the name of the last room that has got Doom.
var doomed atomic.Pointer[[2]string]

func idOf(r rooms.Room) [2]string { return [2]string{r.Kind(), r.Name()} }

// Note tells members of each applied input, reliably.
type Note struct {
	Input
	Total uint64 `json:"total"` // applied in the room so far
}

// Pulse goes to all members every second, reliably.
type Pulse struct {
	Pulse uint64 `json:"pulse"` // ticks so far
	Draw  uint64 `json:"draw"`  // of the room's random source
}

// Glance goes to all members now and then, as the latest of GlanceKey and
// ephemerally: both come in order, and not ahead of the notes before them.
type Glance struct {
	Glance uint64 `json:"glance"` // of the room so far
	Behind uint64 `json:"behind"` // inputs applied by then
}

// GlanceKey is the key of glances that are sent as latest.
const GlanceKey = 1

// TickRate is the number of a ledger's ticks a second.
const TickRate = 10

// Kind makes ledger rooms with a checkpoint every interval.
func Kind(name string, interval time.Duration) rooms.Kind {
	return rooms.Kind{
		Name: name,
		New:  func() rooms.Handler { return &ledger{book: &Book{Applied: map[string]Spans{}}} }, Routes: ledgerRoutes,
		TickRate:   TickRate,
		MaxMembers: 2000,
		Durability: rooms.Checkpoint(interval),
	}
}

// JournalKind makes ledger rooms that never go back.
func JournalKind(name string) rooms.Kind {
	k := Kind(name, time.Second)
	k.Durability = rooms.Journal()
	return k
}

// DegradingKind makes journaled ledger rooms that play on without their store.
func DegradingKind(name string) rooms.Kind {
	k := Kind(name, time.Second)
	k.Durability = rooms.Journal().Degrading()
	return k
}

// FleetingKind makes ledger rooms that end with their host.
func FleetingKind(name string) rooms.Kind {
	k := Kind(name, time.Second)
	k.Durability = rooms.None()
	return k
}

type ledger struct{ book *Book }

// anyLedger is a ledger, or a handler that is built on one.
type anyLedger interface {
	rooms.Handler
	Join(rooms.Room, rooms.Member, []byte) error
	Input(rooms.Room, rooms.Member, []byte) error
	Request(rooms.Room, rooms.Member, []byte) ([]byte, error)
}

var ledgerRoutes = []rooms.Route{rooms.OnJoin(anyLedger.Join), rooms.OnInput(anyLedger.Input), rooms.OnRequest(anyLedger.Request)}

func (l *ledger) State() any { return l.book }

func (l *ledger) Join(rooms.Room, rooms.Member, []byte) error { return nil }

// Sync sends the whole book, wrapped so that it can't be taken for a note.
func (l *ledger) Sync(_ rooms.Room, m rooms.Member) {
	b, err := json.Marshal(struct {
		Book *Book `json:"book"`
	}{l.book})
	if err == nil {
		m.Send(b)
	}
}

func (l *ledger) Input(r rooms.Room, m rooms.Member, data []byte) error {
	l.apply(r, data)
	return nil
}

// Request answers an input with its note.
func (l *ledger) Request(r rooms.Room, m rooms.Member, data []byte) ([]byte, error) {
	return json.Marshal(l.apply(r, data))
}

func (l *ledger) apply(r rooms.Room, data []byte) (n Note) {
	var in Input
	if string(data) == Poison {
		panic("poisoned")
	}
	if string(data) == Doom {
		doomed.Store(new(idOf(r)))
	}
	if json.Unmarshal(data, &in) != nil || in.N == 0 {
		return n // a question: the asker wants the book
	}
	l.book.Applied[in.Client] = l.book.Applied[in.Client].Add(in.N)
	l.book.Total++
	n = Note{in, l.book.Total}
	if b, err := json.Marshal(n); err == nil {
		r.All().Send(b)
	}
	if l.book.Total%8 == 0 {
		l.glance(r)
	}
	return n
}

func (l *ledger) glance(r rooms.Room) {
	l.book.Glances++
	if b, err := json.Marshal(Glance{l.book.Glances, l.book.Total}); err == nil {
		r.All().Latest(GlanceKey, b)
		r.All().Ephemeral(b)
	}
}

// Measure gives the book's totals to operators' queries.
func (l *ledger) Measure(_ rooms.Room, set func(string, float64)) {
	set("applied", float64(l.book.Total))
	set("clients", float64(len(l.book.Applied)))
}

func (l *ledger) Tick(r rooms.Room, _ time.Duration) {
	if id := doomed.Load(); id != nil && *id == idOf(r) {
		panic("doomed")
	}
	l.book.Ticks++
	switch l.book.Ticks % TickRate {
	default:
		return
	case TickRate / 2:
		l.glance(r)
		return
	case 0:
	}
	if b, err := json.Marshal(Pulse{l.book.Ticks, r.Rand().Uint64()}); err == nil {
		r.All().Send(b)
	}
}

func (l *ledger) Leave(rooms.Room, rooms.Member, rooms.Reason) {}
