package load

import (
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/harness/check"
	"github.com/limpet-games/limpet/test/kinds/ledger"
)

// record keeps what one player sent and was told, in order.
type record struct {
	began time.Time

	mu     sync.Mutex
	events []check.Event // guarded by mu
}

func (r *record) add(e check.Event) {
	e.At = time.Since(r.began)
	r.mu.Lock()
	r.events = append(r.events, e)
	r.mu.Unlock()
}

// takeBack removes the record of an input that was not taken.
func (r *record) takeBack(n uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := len(r.events) - 1; i >= 0; i-- {
		if e := r.events[i]; (e.Kind == check.Sent || e.Kind == check.Answered) && e.N == n {
			r.events = append(r.events[:i], r.events[i+1:]...)
			if e.Kind == check.Answered {
				continue
			}
			return
		}
	}
}

func (r *record) told(room *client.Room, e client.Event) {
	if ev, ok := check.From(e); ok {
		switch e := e.(type) {
		case *client.Message:
			read(e.Payload, &ev)
		case *client.Shared:
			var v ledger.View
			if e.Version == 0 {
				break
			}
			if err := room.Sees(&v); err != nil {
				ev = check.Event{Kind: check.Violated, Text: err.Error()}
			}
			ev.Place, ev.Parts = v.Total, v.Parts()
		}
		r.add(ev)
	}
}

// read adds what a ledger's message says.
func read(payload []byte, ev *check.Event) {
	var m struct {
		ledger.Note
		ledger.Glance
		Book *ledger.Book `json:"book"`
	}
	if json.Unmarshal(payload, &m) != nil {
		return
	}
	if m.Glance.Glance > 0 {
		ev.Value, ev.Behind = m.Glance.Glance, m.Behind
		return
	}
	if m.Book == nil {
		ev.ToAll = true
		if m.N == 0 {
			return // a pulse
		}
		ev.About, ev.Place = check.Input{Client: m.Client, N: m.N}, m.Total
		return
	}
	ev.State, ev.Place = map[string]uint64{}, m.Book.Total
	for name, applied := range m.Book.Applied {
		ev.State[name] = applied.Last()
	}
}

// History has what the players sent and were told, and what the rooms hold.
// Fleeting rooms have no books: each of their incarnations is a room of its own.
func (f *Fleet) History(books map[string]ledger.Book) check.History {
	var h check.History
	fleeting := map[string]bool{}
	for _, p := range f.all() {
		p.record.mu.Lock()
		rec := check.Record{Client: p.Name, Room: f.cfg.Kind + "/" + p.RoomName, Events: p.record.events, Closed: p.closed.Load()}
		p.record.mu.Unlock()
		if len(rec.Events) == 0 {
			continue // never got in
		}
		if f.cfg.Fleeting {
			rec.Room = fmt.Sprintf("%s@%d", rec.Room, rec.Events[0].Incarnation)
			fleeting[rec.Room] = true
		}
		h.Records = append(h.Records, rec)
	}
	for name := range fleeting {
		h.Rooms = append(h.Rooms, check.Room{Name: name, Lost: true, Window: window})
	}
	for name, b := range books {
		room := check.Room{Name: f.cfg.Kind + "/" + name, Applied: map[string][]uint64{}, Journaled: f.cfg.Journaled, Window: window}
		for client, spans := range b.Applied {
			room.Applied[client] = spans.Numbers()
		}
		h.Rooms = append(h.Rooms, room)
	}
	return h
}

// window is the least number of messages that a ledger keeps for members that come
// back: its bytes run out before the messages that a kind keeps by default.
const window = 256
