package sim

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

const (
	tariffRoom = "fee/live"
	// tableDelay is how long an edit may take to reach all hosts.
	tableDelay = 2 * time.Second
)

// tariff is the workload's table. An edit sets Edition and Price together.
type tariff struct {
	Edition, Price int
	Build          int // its default is the build, and nobody edits it
}

// Check implements the check of a rooms.Table.
func (t tariff) Check() error {
	if t.Price != 10*t.Edition {
		return errors.New("the price is wrong")
	}
	return nil
}

// tables has an operator edit a table, rightly and wrongly, while rooms on all hosts read it in each tick.
type tables struct {
	s *simulation

	mu        sync.Mutex
	attempted []time.Time // by edition
	confirmed []confirmedEdition
}

type confirmedEdition struct {
	edition int
	at      time.Time
}

func newTables(s *simulation, _ random) workload {
	return &tables{s: s, attempted: []time.Time{time.Now()}}
}

// tariffReader is what one process has read.
type tariffReader struct {
	w       *tables
	p       *process
	table   *rooms.Table[tariff]
	began   time.Time
	highest int // guarded by w.mu
}

// tollBooth is a room that reads the table.
type tollBooth struct {
	rooms.Base
	reader *tariffReader `cbor:"-"`
}

func (b *tollBooth) Start(r rooms.Room, _ rooms.Start)  { b.reader.table.Get(r) }
func (b *tollBooth) Tick(r rooms.Room, _ time.Duration) { b.reader.read(r) }

func (w *tables) kinds(p *process) []rooms.Kind {
	reader := &tariffReader{w: w, p: p, began: time.Now(), table: rooms.NewTable("fee", func() tariff { return tariff{Build: p.build} })}
	return []rooms.Kind{reader.table.PublicKind(), {
		Name: "toll", Names: []string{"a", "b", "c", "d", "e"}, TickRate: 2, EmptyAfter: rooms.ForEver,
		Durability: rooms.Checkpoint(time.Minute), New: func() rooms.Handler { return &tollBooth{reader: reader} },
	}}
}

// read checks the value that a room gets.
func (t *tariffReader) read(r rooms.Room) {
	w := t.w
	w.mu.Lock()
	defer w.mu.Unlock()
	got := t.table.Get(r)
	if got.Check() != nil || got.Edition >= len(w.attempted) || got.Build != t.p.build {
		w.s.failf(tariffRoom, "%s has read %+v on build %d, which nobody has set", r.Name(), got, t.p.build)
	}
	if got.Edition < t.highest && w.isSafe(t.highest) {
		w.s.failf(tariffRoom, "a host has gone back from edition %d to %d", t.highest, got.Edition)
	}
	t.highest = got.Edition
	for _, c := range w.confirmed {
		if c.edition <= got.Edition || !w.isSafe(c.edition) {
			continue
		}
		if isDue := time.Since(c.at) > tableDelay && w.s.delayFaults.noneSince(time.Now().Add(-tableDelay)); isDue || c.at.Before(t.began) {
			w.s.failf(tariffRoom, "%s reads edition %d, although %d was confirmed %v ago", r.Name(), got.Edition, c.edition, time.Since(c.at))
		}
	}
	w.s.count("reads of a table", 1)
}

// isSafe reports whether no rollback can have taken an edition back. One does if the host of the table's room fails too.
func (w *tables) isSafe(edition int) bool { return w.s.rollbacks.noneSince(w.attempted[edition]) }

func (w *tables) run(ctx context.Context, r random) {
	for r.pause(ctx, 0, 6*time.Second) {
		w.edit(r, r.oneIn(4))
	}
	w.s.awaitCalm()
	page, err := w.s.newSparedPlayer("price-watcher").openAs(wire.ModeSpectate, tariffRoom, nil, nil, nil)
	if err != nil {
		w.s.failf(tariffRoom, "a page cannot follow it: %v", err)
		return
	}
	defer page.Close()
	var last int
	if !eventually(retryFor, func() bool { last = w.edit(r, false); return last > 0 }) {
		w.s.failf(tariffRoom, "it cannot be edited after the last fault")
	}
	time.Sleep(tableDelay + time.Second) // the rooms judge themselves
	var seen tariff
	if !eventually(retryFor, func() bool { return page.room.Sees(&seen) == nil && seen.Edition == last }) {
		w.s.failf(tariffRoom, "a page sees %+v after edition %d", seen, last)
	}
}

// edit imports the next edition, and returns it if that is confirmed.
func (w *tables) edit(r random, wrongly bool) (edition int) {
	began := time.Now()
	var exported api.Exported
	var next tariff
	res := w.s.data(r, "export", api.ExportOrder{Room: tariffRoom}, &exported)
	if !res.ok() || json.Unmarshal(exported.State, &next) != nil {
		return 0
	}
	w.mu.Lock()
	edition, w.attempted = len(w.attempted), append(w.attempted, began)
	w.mu.Unlock()
	if next.Edition, next.Price = edition, 10*edition; wrongly {
		next.Price++
	}
	// The revision keeps a late import from replacing a later one.
	res = w.s.data(r, "import", api.ImportOrder{Room: tariffRoom, Revision: exported.Revision, State: mustJSON(next)}, new(api.Imported))
	switch isRefused := res.status == http.StatusBadRequest && strings.Contains(res.body, "Price: the price is wrong"); {
	case res.ok() && !wrongly:
		w.mu.Lock()
		defer w.mu.Unlock()
		w.confirmed = append(w.confirmed, confirmedEdition{edition, time.Now()})
		w.s.count("edits of a table", 1)
		return edition
	case isRefused && wrongly:
	case res.ok(), w.s.delayFaults.noneSince(began):
		w.s.failf(tariffRoom, "the import of %+v was answered %s", next, res)
	}
	return 0
}
