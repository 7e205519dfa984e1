package rooms

import (
	"fmt"
	"strconv"
	"time"

	api "github.com/limpet-games/limpet/rooms"
)

// row is a tile of a world that is width tiles wide.
type row struct {
	X, Y float64 `share:"1/32"`
	Hits int
	Name string
}

const width = 250

func (r *row) At() (x, y float64) { return r.X, r.Y }

func newRow(i int) row {
	return row{X: float64(i % width), Y: float64(i / width), Name: fmt.Sprint("tile ", i)}
}

// counters is what the benchmark reads from a room.
type counters struct {
	Ticks  int
	Encode float64 // how long the last checkpoint took to encode, in milliseconds
}

// tiles has one field for each kind, which leaves the others empty.
type tiles struct {
	counters
	Slice          []row
	Values         map[int]row
	MarkedValues   map[int]row `share:"marked"`
	Pointers       map[string]*row
	MarkedPointers map[string]*row `share:"marked"`
	Near           api.Near[int, *row]
	MarkedNear     api.Near[int, *row] `share:"marked"`
}

// stamp notes when it is saved.
type stamp struct{ at time.Time }

func (s *stamp) MarshalBinary() ([]byte, error) {
	s.at = time.Now()
	return []byte{0}, nil
}

func (*stamp) UnmarshalBinary([]byte) error { return nil }

type tileWorld struct {
	api.Base
	state struct { // saved in the order of the names
		A stamp
		M tiles
		Z stamp
	}
	rows int `cbor:"-"`
	// set adds row i, or changes it if it exists.
	set func(r api.Room, t *tiles, i int) `cbor:"-"`
}

func (w *tileWorld) State() any                           { return &w.state }
func (w *tileWorld) Shared() api.View                     { return &w.state.M }
func (w *tileWorld) Eye(api.Member) (x, y, reach float64) { return width / 2, 0, 15 }

// join creates as many rows as its data says.
func (w *tileWorld) join(r api.Room, _ api.Member, data []byte) (err error) {
	w.rows, err = strconv.Atoi(string(data))
	for i := range w.rows {
		w.set(r, &w.state.M, i)
	}
	return err
}

func (w *tileWorld) Tick(r api.Room, _ time.Duration) {
	if t := &w.state.M; w.rows > 0 {
		t.Ticks, t.Encode = t.Ticks+1, w.state.Z.at.Sub(w.state.A.at).Seconds()*1000
		w.set(r, t, r.Rand().IntN(w.rows))
	}
}

func (w *tileWorld) Leave(r api.Room, _ api.Member, _ api.Reason) { r.Close("done") }

func setValue(r api.Room, rows *map[int]row, i int) {
	if *rows == nil {
		*rows = map[int]row{}
	}
	x, ok := (*rows)[i]
	if x.Hits++; !ok {
		x = newRow(i)
	}
	(*rows)[i] = x
	api.Changed(r, *rows, i)
}

func setPointer[M ~map[K]*row, K int | string](r api.Room, rows *M, key K, i int) {
	if *rows == nil {
		*rows = M{}
	}
	if x := (*rows)[key]; x != nil {
		x.Hits, x.X = x.Hits+1, x.X+0.25
	} else {
		(*rows)[key] = new(newRow(i))
	}
	api.Changed(r, *rows, key)
}

// Rows returns the kinds of the benchmark of large states. Each keeps its rows in a different collection, and changes
// one of them per tick.
func Rows() (kinds []api.Kind) {
	for name, set := range map[string]func(r api.Room, t *tiles, i int){
		"values":          func(r api.Room, t *tiles, i int) { setValue(r, &t.Values, i) },
		"marked-values":   func(r api.Room, t *tiles, i int) { setValue(r, &t.MarkedValues, i) },
		"pointers":        func(r api.Room, t *tiles, i int) { setPointer(r, &t.Pointers, strconv.Itoa(i), i) },
		"marked-pointers": func(r api.Room, t *tiles, i int) { setPointer(r, &t.MarkedPointers, strconv.Itoa(i), i) },
		"near":            func(r api.Room, t *tiles, i int) { setPointer(r, &t.Near, i, i) },
		"marked-near":     func(r api.Room, t *tiles, i int) { setPointer(r, &t.MarkedNear, i, i) },
		"slice": func(_ api.Room, t *tiles, i int) {
			if i < len(t.Slice) {
				t.Slice[i].Hits++
			} else {
				t.Slice = append(t.Slice, newRow(i))
			}
		},
	} {
		kinds = append(kinds, api.Kind{
			Name: name, New: func() api.Handler { return &tileWorld{set: set} }, TickRate: 20, Durability: api.Checkpoint(time.Second),
			Routes: []api.Route{api.OnJoin((*tileWorld).join)},
		})
	}
	return kinds
}
