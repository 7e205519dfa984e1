package sim

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/rooms"
)

// tableView is what a table's members see.
type tableView struct {
	Step     int
	Rows     []tableRow
	Scores   map[string]int
	Cells    map[int]*tableRow `share:"marked"`
	Trail    []int             `share:"marked"`
	Noise    string            // large at times, so that slow readers fall behind
	Checksum uint32            // of the fields above

	Late []bool `share:"marked"` // its one row changes without a mark

	Hand   rooms.Own[hand]
	Pieces rooms.Near[int, piece] `share:"marked"`
}

type tableRow struct {
	ID    int `share:"key"`
	Value int
}

// hand is what one member alone sees.
type hand struct {
	Step   int    // the view's
	Secret string // secretPrefix, the member's user, a semicolon and a number
	Pieces int    // how many the member sees
}

const secretPrefix = "secret of "

// muchNoise fills a stalled connection within a second.
const muchNoise = 8 << 10

// piece is on a line. Members look from the origin.
type piece struct{ X int }

// At implements the constraint of rooms.Near.
func (p piece) At() (x, y float64) { return float64(p.X), 0 }

// Distances from the origin. No piece is near the edge of what members see.
const (
	sight = 100
	near  = sight / 2
	far   = sight * 7 / 4
)

func (v *tableView) checksum() uint32 {
	h := xxhash.New()
	_, _ = h.WriteString(v.Noise) // never fails
	_, _ = fmt.Fprint(h, v.Step, v.Rows, v.Scores, v.Trail)
	for _, k := range slices.Sorted(maps.Keys(v.Cells)) {
		_, _ = fmt.Fprint(h, k, *v.Cells[k])
	}
	return uint32(h.Sum64())
}

// table is a room that changes its shared state at random, at each tick and input. The input "kick" kicks its sender,
// "close" closes the room, and "say" sends the current step. The command "flood" makes the changes large, and
// "forget" makes one without its mark. Any other stops them and returns the checksum.
type table struct {
	state struct {
		View   tableView
		Users  map[rooms.MemberID]string
		Noise  int // bytes
		Frozen bool
		Ledger []int // long at times, so that checkpoints cache its rows
		Sum    int   // of Ledger
	}
	failf    func(subject, format string, args ...any) `cbor:"-"`
	tickTime time.Duration                             `cbor:"-"`
	blinks   bool                                      `cbor:"-"` // at some steps Shared fails, and members keep the state before
}

var tableRoutes = []rooms.Route{rooms.OnJoin((*table).Join), rooms.OnInput((*table).Input), rooms.OnCommand((*table).Command)}

func newTable(s *simulation, noise, ledger int, tickTime time.Duration, blinks bool) *table {
	t := &table{failf: s.failf, tickTime: tickTime, blinks: blinks}
	t.state.View = tableView{
		Scores: map[string]int{}, Cells: map[int]*tableRow{}, Late: []bool{false}, Hand: rooms.Own[hand]{}, Pieces: rooms.Near[int, piece]{},
	}
	t.state.Noise, t.state.Ledger = noise, make([]int, ledger)
	t.state.Users = map[rooms.MemberID]string{}
	return t
}

func (t *table) State() any { return &t.state }

func (t *table) Start(rooms.Room, rooms.Start) {
	sum := 0
	for _, n := range t.state.Ledger {
		sum += n
	}
	if sum != t.state.Sum {
		t.failf(tableRoom, "started with a ledger that adds up to %d, not %d", sum, t.state.Sum)
	}
}

func (t *table) Eye(rooms.Member) (x, y, reach float64) { return 0, 0, sight }

func (t *table) Shared() rooms.View {
	v, visible := &t.state.View, 0
	if t.blinks && v.Step%16 == 15 && !t.state.Frozen {
		return nil
	}
	for _, p := range v.Pieces {
		if p.X <= near {
			visible++
		}
	}
	clear(v.Hand)
	for id, user := range t.state.Users {
		v.Hand[id] = hand{v.Step, fmt.Sprint(secretPrefix, user, ";", v.Step/8), visible}
	}
	v.Checksum = v.checksum()
	return v
}

func (t *table) Tick(r rooms.Room, _ time.Duration) {
	t.change(r)
	time.Sleep(t.tickTime)
}

func (t *table) change(r rooms.Room) {
	if t.state.Frozen {
		return
	}
	v, rng := &t.state.View, r.Rand()
	v.Step++
	switch at := rng.IntN(len(v.Rows) + 1); {
	case at == len(v.Rows) || len(v.Rows) < 4:
		v.Rows = slices.Insert(v.Rows, at, tableRow{v.Step, rng.IntN(1000)})
	case rng.IntN(4) == 0:
		v.Rows = slices.Delete(v.Rows, at, at+1)
	default:
		v.Rows[at].Value += rng.IntN(100)
	}
	if v.Scores[fmt.Sprint("team-", rng.IntN(5))] += rng.IntN(10); rng.IntN(8) == 0 {
		delete(v.Scores, slices.Min(slices.Collect(maps.Keys(v.Scores))))
	}
	t.changeMarked(r)
	t.state.Ledger[rng.IntN(len(t.state.Ledger))]++
	t.state.Sum++
	v.Noise = strings.Repeat(fmt.Sprintf("%016x", rng.Uint64()), t.state.Noise/16)
}

func (t *table) changeMarked(r rooms.Room) {
	v, rng := &t.state.View, r.Rand()
	k := rng.IntN(5)
	v.Pieces[k] = piece{[]int{1, near, far}[rng.IntN(3)]}
	rooms.Changed(r, v.Pieces, k)
	switch cell := v.Cells[k]; {
	case cell == nil:
		v.Cells[k] = &tableRow{ID: v.Step}
	case rng.IntN(4) == 0:
		delete(v.Cells, k)
	default:
		cell.Value++
	}
	rooms.Changed(r, v.Cells, k)
	v.Trail = append(v.Trail[:min(len(v.Trail), rng.IntN(12))], v.Step)
	rooms.ChangedAt(r, v.Trail, len(v.Trail)-1)
}

func (t *table) Join(_ rooms.Room, m rooms.Member, _ []byte) error {
	t.state.Users[m.ID()] = m.User()
	return nil
}

func (t *table) Leave(_ rooms.Room, m rooms.Member, _ rooms.Reason) { delete(t.state.Users, m.ID()) }

func (t *table) Input(r rooms.Room, m rooms.Member, data []byte) error {
	t.change(r)
	switch string(data) {
	case "kick":
		r.Kick(m, "as asked")
	case "close":
		r.Close("as asked")
	case "say":
		if !t.blinks { // or the step may never be shown
			r.All().Send(mustJSON(t.state.View.Step))
		}
	}
	return nil
}

func (t *table) Command(_ rooms.Room, data []byte) ([]byte, error) {
	switch string(data) {
	case "flood":
		t.state.Noise = muchNoise
	case "forget":
		t.state.View.Late[0] = true
	default:
		t.state.Frozen = true
	}
	return json.Marshal(t.state.View.checksum())
}
