package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
)

// imports has crates trade items while an operator adds items to exported states, imports them, and restores a field.
// Each item must end up in exactly one crate, and an import must take effect if and only if its response says so.
type imports struct {
	s      *simulation
	served []rooms.Kind
}

type (
	// Hand is a command that sends one of a crate's items to another.
	Hand struct{ To string }
	// Parcel is a message with an item.
	Parcel struct{ Item string }
)

type crateState struct {
	Items  map[string]int
	Label  string
	Handed int // parcels without an outcome
}

// crate is a room with items.
type crate struct {
	rooms.Base
	s     *simulation `cbor:"-"`
	state crateState
	index []string `cbor:"-"` // of the items; derived in Start
	frail bool     `cbor:"-"` // Start also fails on a cursed state
}

func (c *crate) State() any { return &c.state }

func (c *crate) Start(r rooms.Room, why rooms.Start) {
	if c.frail && c.state.Label == "cursed" {
		panic("a state that the game does not expect")
	}
	if why.Why == rooms.Created {
		c.state.Items[r.Name()+"-axe"], c.state.Items[r.Name()+"-bow"] = 1, 1
	}
	c.index = slices.Sorted(maps.Keys(c.state.Items))
}

func (c *crate) hand(r rooms.Room, h Hand) (any, error) {
	if c.state.Label == "cursed" {
		panic("a state that the game does not expect")
	}
	if len(c.index) == 0 {
		return nil, nil
	}
	item := c.index[0]
	c.index = c.index[1:]
	delete(c.state.Items, item)
	c.state.Handed++
	return nil, rooms.Send(r, h.To, Parcel{item})
}

func (c *crate) receive(_ rooms.Room, _ string, p Parcel) (any, error) {
	c.state.Items[p.Item]++
	c.index = slices.Sorted(maps.Keys(c.state.Items))
	return nil, nil
}

func (c *crate) settle(r rooms.Room, _ string, p Parcel, _ any, err error) {
	if c.state.Handed--; err != nil {
		c.s.failf(r.Name(), "the parcel with %s has failed: %v", p.Item, err)
	}
}

func (c *crate) audit(r rooms.Room, _ Audit) (crateState, error) {
	if want := slices.Sorted(maps.Keys(c.state.Items)); !slices.Equal(c.index, want) {
		c.s.failf(r.Name(), "its handler knows the items %q, and its state has %q", c.index, want)
	}
	return c.state, nil
}

func crateKind(s *simulation, name string, d rooms.Durability) rooms.Kind {
	return rooms.Kind{Name: name, Durability: d, CreatedBy: rooms.Backend, EmptyAfter: 2 * time.Second,
		New: func() rooms.Handler { return &crate{s: s, state: crateState{Items: map[string]int{}}} },
		Routes: []rooms.Route{
			rooms.OnCommand((*crate).hand), rooms.OnCommand((*crate).audit), rooms.OnMessage((*crate).receive), rooms.OnReply((*crate).settle),
		}}
}

func newImports(s *simulation, _ random) workload {
	return &imports{s, []rooms.Kind{crateKind(s, "crate", rooms.Checkpoint(time.Second)), crateKind(s, "journaled-crate", rooms.Journal())}}
}

func (w *imports) kinds(*process) []rooms.Kind { return w.served }

// bounds is how often an item may exist.
type bounds struct{ least, most int }

func (w *imports) run(ctx context.Context, r random) {
	var crates []string
	want := map[string]bounds{}
	for _, name := range []string{"a", "b", "c"} {
		room := pick(r, w.served).Name + "/" + name
		if crates = append(crates, room); !w.s.createBy(r, room, 1) {
			return
		}
		want[name+"-axe"], want[name+"-bow"] = bounds{1, 1}, bounds{1, 1}
	}
	var wg sync.WaitGroup
	trader := r.fork()
	wg.Go(func() {
		for trader.pause(ctx, 0, pick(trader, []time.Duration{20 * time.Millisecond, 2 * time.Second})) {
			from := trader.IntN(len(crates))
			w.s.call(trader, http.MethodPost, commandPath(crates[from]), "", fmt.Sprintf(`{"type":"Hand","To":%q}`, crates[(from+1)%len(crates)]))
		}
	})
	for n := 0; r.pause(ctx, 0, 3*time.Second); n++ {
		room, gift := pick(r, crates), fmt.Sprint("gift-", n)
		if want[gift] = w.give(r, room, gift); want[gift].least == 1 && r.oneIn(2) {
			w.restoreLabel(r, room, gift)
		}
	}
	wg.Wait()
	w.s.awaitCalm()
	w.verify(r, crates, want)
}

// data calls a route under /v1/data, and decodes a successful response into v.
func (s *simulation) data(r random, route string, order, v any) response {
	res := s.call(r, http.MethodPost, "/v1/data/"+route, "", string(mustJSON(order)))
	if res.ok() && json.Unmarshal([]byte(res.body), v) != nil {
		s.failf(route, "was answered %s", res)
	}
	return res
}

// give adds an item to a crate, and labels the crate with its name.
func (w *imports) give(r random, room, gift string) bounds {
	began := time.Now()
	var exported api.Exported
	var state crateState
	if res := w.s.data(r, "export", api.ExportOrder{Room: room}, &exported); !res.ok() || json.Unmarshal(exported.State, &state) != nil {
		if w.s.delayFaults.noneSince(began) {
			w.s.failf(room, "its export was answered %s", res)
		}
		return bounds{}
	}
	state.Items[gift], state.Label = 1, gift
	switch res := w.s.data(r, "import", api.ImportOrder{Room: room, Revision: exported.Revision, State: mustJSON(state)}, new(api.Imported)); {
	case res.ok():
		w.s.count("imports", 1)
		return bounds{1, 1}
	case res.status == http.StatusConflict:
		w.s.count("conflicting imports", 1)
		return bounds{}
	case w.s.delayFaults.noneSince(began):
		w.s.failf(room, "its import was answered %s", res)
	}
	return bounds{0, 1}
}

// restoreLabel restores the label from before the last import, whatever the crate has traded since.
func (w *imports) restoreLabel(r random, room, gift string) {
	began := time.Now()
	var old, now api.Exported
	res := w.s.data(r, "export", api.ExportOrder{Room: room, Field: "Label", From: api.FromImport}, &old)
	if res.ok() {
		res = w.s.data(r, "import", api.ImportOrder{Room: room, Field: "Label", Force: true, State: old.State}, new(api.Imported))
	}
	if res.ok() {
		res = w.s.data(r, "export", api.ExportOrder{Room: room, Field: "Label"}, &now)
	}
	if w.s.delayFaults.noneSince(began) && res.status != http.StatusConflict &&
		(!res.ok() || string(now.State) != string(old.State) || string(old.State) == string(mustJSON(gift))) {
		w.s.failf(room, "restoring the label %s from before %s ended with %s", old.State, gift, res)
	}
	w.s.count("restores", 1)
}

func (w *imports) verify(r random, crates []string, want map[string]bounds) {
	var got map[string]int
	settled := eventually(retryFor, func() bool {
		got = map[string]int{}
		handed := 0
		for range 2 { // the second round sees the parcels that the first has waited for
			clear(got)
			for _, room := range crates {
				var state crateState
				w.s.query(r, room, `{"type":"Audit"}`, &state)
				for item, n := range state.Items {
					got[item] += n
				}
				handed += state.Handed
			}
		}
		return handed == 0
	})
	if !settled {
		w.s.failf("crates", "some parcels have no outcome")
	}
	for item, b := range want {
		if got[item] < b.least || got[item] > b.most {
			w.s.failf("crates", "%s exists %d times, want %v", item, got[item], b)
		}
	}
}
