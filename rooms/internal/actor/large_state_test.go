package actor

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/command"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
)

// estate is a game with a large state, of which a tick changes little.
type estate struct {
	rooms.Base
	written func(entries [][]byte) // if set, it gets each write of the journal
	tick    func(*estate, rooms.Room)
	state   struct {
		Farms map[int]*farmRow
		Plain []stockRow
	}
}

type farmRow struct {
	Name  string
	Gold  int
	Crops []int
	Store map[string]int
}

func (e *estate) State() any         { return &e.state }
func (e *estate) Shared() rooms.View { return &e.state }

func (e *estate) Command(r rooms.Room, _ []byte) ([]byte, error) {
	e.tick(e, r)
	return nil, nil
}

func (e *estate) Tick(r rooms.Room, _ time.Duration) { e.tick(e, r) }

const estateRows, estateChanges = 5000, 10

// farms has rows with a list and a map.
func farms() *estate {
	e := &estate{tick: func(e *estate, r rooms.Room) {
		for range estateChanges {
			f := e.state.Farms[r.Rand().IntN(estateRows)]
			f.Gold++
			f.Crops[1]++
			f.Store["rye"]++
		}
	}}
	e.state.Farms = map[int]*farmRow{}
	for i := range estateRows {
		e.state.Farms[i] = &farmRow{fmt.Sprint("farm ", i), i, []int{1, 2, 3, 4}, map[string]int{"rye": 1, "oats": 2, "hay": 3}}
	}
	return e
}

func plainRows(tick func(*estate, rooms.Room)) *estate {
	e := &estate{tick: tick}
	for i := range estateRows {
		e.state.Plain = append(e.state.Plain, stockRow{fmt.Sprint("item ", i), i, 1})
	}
	return e
}

func changingRows() *estate {
	return plainRows(func(e *estate, r rooms.Room) {
		for range estateChanges {
			e.state.Plain[r.Rand().IntN(estateRows)].Count++
		}
	})
}

func scrollingRows() *estate {
	return plainRows(func(e *estate, _ rooms.Room) {
		for range estateChanges {
			n := e.state.Plain[estateRows-1].Count + 1
			e.state.Plain = append(e.state.Plain[1:], stockRow{fmt.Sprint("item ", n), n, 1})
		}
	})
}

// openEstate starts a room with one member. Next runs a tick as a host does, and returns the bytes that it sends and stores.
func openEstate(t testing.TB, e *estate, d rooms.Durability) (r *Room, next func() (sent, stored int)) {
	kind, err := rooms.Kind{Name: "k", New: func() rooms.Handler { return e }, Routes: []rooms.Route{rooms.OnCommand((*estate).Command)}, TickRate: 20, Durability: d}.Checked()
	if err != nil {
		t.Fatal(err)
	}
	if r, err = New(Config{Kind: &kind, Room: "k/x", Epoch: 5, Build: "v1"}, start); err != nil {
		t.Fatal(err)
	}
	_, mark, err := r.Encoder().Encode()
	if err != nil {
		t.Fatal(err)
	}
	r.Saved(start, mark)
	r.Attach(start, &nullPort{handle: 1}, peer.Attach{Member: 1, Generation: 1})
	now := start
	next = func() (sent, stored int) {
		before := r.Sync().Stats().Bytes
		now = now.Add(time.Second / 20)
		r.Tick(now)
		r.Flush(now)
		r.Share(now)
		w, err := r.Encoder().TakeWrite(true)
		if err != nil {
			t.Fatal(err)
		}
		if e.written != nil {
			e.written(w.Entries)
		}
		for _, entry := range w.Entries {
			stored += len(entry)
		}
		if stored > 0 {
			r.Appended(now, r.Commit().LastEntry())
		}
		return int(r.Sync().Stats().Bytes - before), stored
	}
	for range 10 {
		next()
	}
	return r, next
}

// A result has the rows that the update for clients has found, and those that have changed since.
func TestChangesAreFoundOnce(t *testing.T) {
	e := farms()
	var entries [][]byte
	e.written = func(more [][]byte) { entries = append(entries, more...) }
	savedState := func() []byte {
		body, _, _ := journal.Fold(nil, 0, entries)
		saved, err := checkpoint.Decode(body)
		if err != nil {
			t.Fatal(err)
		}
		return saved.State
	}
	r, next := openEstate(t, e, rooms.Journal())
	wantSaved := func(scans int) {
		t.Helper()
		before := r.calls.Game.Form.Scans()
		next()
		want, err := r.calls.Game.Encode()
		if err != nil || !bytes.Equal(savedState(), want.Bytes()) {
			t.Fatalf("the result is not the state: %v", err)
		}
		if got := r.calls.Game.Form.Scans() - before; got != scans {
			t.Errorf("the result took %d scans, want %d", got, scans)
		}
	}
	wantSaved(0)
	change := e.tick
	e.tick = func(e *estate, room rooms.Room) {
		change(e, room)
		delete(e.state.Farms, -1)
		e.state.Farms[-2] = &farmRow{}
	}
	e.state.Farms[-1] = &farmRow{}
	wantSaved(0)

	r.Command(r.env.Clock.Now, command.Command{}) // after the update
	w, err := r.Encoder().TakeWrite(true)
	if err != nil {
		t.Fatal(err)
	}
	e.written(w.Entries)
	if want, _ := r.calls.Game.Encode(); !bytes.Equal(savedState(), want.Bytes()) {
		t.Error("the result lacks a change that no update has seen")
	}
	wantSaved(0)
}

func TestScrollingCostsLittle(t *testing.T) {
	_, next := openEstate(t, scrollingRows(), rooms.Journal())
	next() // has the full state for a newcomer
	if sent, stored := next(); sent > 1000 || stored > 1000 {
		t.Errorf("a tick sends %d bytes, and stores %d", sent, stored)
	}
}

// BenchmarkLargeState measures a tick that changes 10 of 5,000 rows, without and with a journal.
func BenchmarkLargeState(b *testing.B) {
	for _, c := range []struct {
		name string
		game func() *estate
	}{{"nested", farms}, {"plain", changingRows}, {"scrolling", scrollingRows}} {
		for i, d := range []rooms.Durability{rooms.Checkpoint(time.Hour), rooms.Journal()} {
			b.Run(c.name+[]string{"/shared", "/journaled"}[i], func(b *testing.B) {
				_, next := openEstate(b, c.game(), d)
				var sent, stored int
				for b.Loop() {
					x, y := next()
					sent, stored = sent+x, stored+y
				}
				b.ReportMetric(float64(sent)/float64(b.N), "sent-B/op")
				b.ReportMetric(float64(stored)/float64(b.N), "stored-B/op")
			})
		}
	}
}
