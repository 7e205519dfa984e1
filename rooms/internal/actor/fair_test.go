package actor

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/panics"
	"github.com/limpet-games/limpet/wire"
)

// fair is a market with its guests, gateways and store.
type fair struct {
	t       dice
	kind    rooms.Kind
	room    *Room
	epoch   wire.Epoch
	now     time.Time
	ids     wire.MemberID
	guests  []*guest
	ports   []*stall
	sees    map[rooms.MemberID]string // what the room showed last
	out     []tiding
	begun   int // of out, where the batch begins
	ahead   []tiding
	saved   []byte
	base    uint64
	entries [][]byte // stored
	pending [][]byte

	states, heard, moves, crashes int
}

// tiding is one thing on its way out of the host.
type tiding struct {
	port  *stall
	kind  peer.Kind
	body  []byte
	after uint64
	sees  map[rooms.MemberID]string
}

// stall is a gateway's port.
type stall struct {
	w      *fair
	handle wire.Handle
	down   bool
}

func (p *stall) Handle() wire.Handle { return p.handle }

func (p *stall) tiding(kind peer.Kind, head, tail []byte) tiding {
	return tiding{p, kind, append(slices.Clone(head), tail...), p.w.room.Commit().Depends(), p.w.sees}
}

func (p *stall) Send(kind peer.Kind, head, tail []byte) {
	p.w.out = append(p.w.out, p.tiding(kind, head, tail))
}

func (p *stall) SendAhead(kind peer.Kind, head, tail []byte) {
	p.w.ahead = append(p.w.ahead, p.tiding(kind, head, tail))
}

func (w *fair) must(err error) {
	if err != nil {
		w.t.Fatal(err)
	}
}

func newFair(t dice, d rooms.Durability, ticks bool) *fair {
	w := &fair{t: t, now: start, epoch: 1}
	var err error
	w.kind, err = rooms.Kind{
		Routes: playRoutes,
		Name:   "k", Durability: d, Grace: 700 * time.Millisecond, MaxMembers: 100,
		New: func() rooms.Handler {
			if m := (&market{w: w}); !ticks {
				return m
			} else {
				return crier{m}
			}
		},
	}.Checked()
	w.must(err)
	w.boot(nil)
	for range 5 {
		w.guests = append(w.guests, w.newcomer())
	}
	return w
}

func (w *fair) newcomer() *guest {
	w.ids++
	return &guest{w: w, id: w.ids, gen: 1, clock: -1}
}

// boot starts a copy, from what is stored or as the one before was packed. Gateways attach their members anew.
func (w *fair) boot(baggage []byte) {
	w.epoch++
	w.out, w.ahead, w.begun, w.pending = nil, nil, 0, nil
	cfg := Config{
		Kind: &w.kind, Room: "k/x", Incarnation: 1, Epoch: w.epoch, Seed: 1, MaxTransit: time.Second,
		Saved: w.saved, Journal: w.entries, JournalBase: w.base, MigrationState: baggage,
	}
	r, err := Prepare(cfg, w.now)
	w.must(err)
	w.room = r
	w.must(r.Begin(w.epoch, w.now))
	if why := r.Recovery().Diverged(); why != "" {
		w.t.Fatal(why)
	}
	for _, p := range w.ports {
		p.down = true
	}
	w.ports = []*stall{{w: w, handle: 1}, {w: w, handle: 2}}
	for _, g := range w.guests {
		if g.port != nil {
			w.attach(g, peer.WhyReattach)
		}
	}
}

func (w *fair) attach(g *guest, why peer.Why) {
	g.port, g.live = w.ports[w.t.between(0, 1, "port")], false
	a := peer.Attach{Handle: g.port.handle, Member: g.id, Generation: g.gen, Incarnation: 1, Why: why, At: g.at}
	if !g.in {
		g.wait = nil
		a.Why, a.Incarnation = peer.WhyJoin, 0
	} else if why == peer.WhyReattach { // from what is on its way to the client
		g.read(len(g.wait))
	}
	w.room.Attach(w.now, g.port, a)
}

// endBatch has what was said leave, as far as its entries are stored.
func (w *fair) endBatch() {
	w.room.Flush(w.now)
	w.room.Share(w.now)
	if err := w.room.Failure(); err != nil {
		w.t.Fatalf("%v\n%s", err, err.(*panics.Error).Stack)
	}
	w.out, w.ahead = slices.Insert(w.out, w.begun, w.ahead...), nil
	_, entries := w.room.Entries()
	w.pending = append(w.pending, entries...)
	n := 0
	for n < len(w.out) && w.out[n].after <= w.base+uint64(len(w.entries)) {
		w.arrive(&w.out[n])
		n++
	}
	w.out = slices.Delete(w.out, 0, n)
	w.begun = len(w.out)
}

// arrive brings one thing to the guests behind a port.
func (w *fair) arrive(x *tiding) {
	if x.port.down {
		return
	}
	find := func(who peer.Who) *guest {
		i := slices.IndexFunc(w.guests, func(g *guest) bool { return g.id == who.Member && g.port == x.port })
		if i < 0 {
			return &guest{w: w, clock: -1}
		}
		return w.guests[i]
	}
	switch x.kind {
	case peer.KindAttached:
		who, a, err := peer.DecodeAttached(x.body)
		w.must(err)
		if g := find(who); !g.live {
			g.gen = who.Generation
			g.attached(a)
		}
	case peer.KindTell:
		who, frame, err := peer.DecodeTell(x.body)
		w.must(err)
		if g := find(who); g.live && g.gen == who.Generation {
			g.frame(frame, x.sees)
		}
	case peer.KindOutput:
		o, err := peer.DecodeOutput(x.body)
		w.must(err)
		for _, g := range w.guests {
			listed := false
			for i := range o.Listed() {
				listed = listed || o.Member(i) == g.id
			}
			if g.port == x.port && g.live && (o.Audience == peer.ToAll || listed == (o.Audience == peer.ToOnly)) {
				g.frame(o.Frame, x.sees)
			}
		}
	case peer.KindLeft, peer.KindRefused:
		who, _, err := peer.DecodeRefused(x.body)
		if x.kind == peer.KindLeft {
			who, _, _, err = peer.DecodeLeft(x.body)
		}
		w.must(err)
		if g := find(who); g.gen == who.Generation && g.id != 0 {
			g.read(len(g.wait))
			w.guests[slices.Index(w.guests, g)] = w.newcomer()
		}
	}
}

// store stores n of the entries that wait.
func (w *fair) store(n int) {
	n = min(n, len(w.pending))
	w.entries, w.pending = append(w.entries, w.pending[:n]...), w.pending[n:]
	w.room.Appended(w.now, w.base+uint64(len(w.entries)))
}

func (w *fair) save() (baggage []byte) {
	w.endBatch()
	w.store(len(w.pending))
	w.endBatch()
	body, cut, err := w.room.Encoder().Encode()
	w.must(err)
	baggage, err = w.room.Pack(w.now)
	w.must(err)
	w.saved, w.base, w.entries = body, cut.Journal(), nil
	w.room.Saved(w.now, cut)
	return baggage
}

func (w *fair) step() {
	g := w.guests[w.t.between(0, len(w.guests)-1, "guest")]
	switch w.t.between(0, 19, "what") {
	case 0, 1, 2:
		w.now = w.now.Add(time.Duration(w.t.between(0, 90, "ms")) * time.Millisecond)
		w.room.Tick(w.now)
	case 3, 4, 5:
		if g.port == nil {
			w.attach(g, peer.WhyResume)
		}
	case 6, 7, 8, 9, 10:
		if g.live && g.in {
			w.room.Input(w.now, g.port, g.who(), g.next, []byte{byte(w.t.between(0, 255, "do")), byte(w.t.between(0, 255, "n"))})
			g.next++
		}
	case 11, 12:
		g.read(w.t.between(1, 9, "n"))
	case 13:
		g.full = g.live
	case 14:
		if g.live {
			w.room.Detach(w.now, g.port, g.who())
			g.lose()
		}
	case 15:
		if g.live && g.in && w.t.between(0, 2, "leave") == 0 {
			w.room.Leave(w.now, g.port, g.who(), g.next)
		}
	case 16:
		w.breakLink(w.t.between(0, 1, "port"))
	case 17:
		w.store(w.t.between(0, 5, "entries"))
	case 18:
		if b := w.save(); w.t.between(0, 1, "move") == 0 {
			w.moves++
			w.boot(b)
		}
	case 19:
		if w.t.between(0, 3, "crash") == 0 {
			w.crashes++
			w.boot(nil)
		}
	}
	if w.t.between(0, 3, "more") > 0 { // else the next event belongs to the same batch
		w.endBatch()
	}
}

func (w *fair) breakLink(i int) {
	if w.t.between(0, 1, "break") == 0 {
		return
	}
	p := w.ports[i]
	p.down = true
	w.ports[i] = &stall{w: w, handle: p.handle + 10}
	w.room.PortDown(w.now, p)
	for _, g := range w.guests {
		if g.port == p {
			w.attach(g, peer.WhyReattach)
		}
	}
}

// settle lets everybody read, and checks that all who are connected show what the room does.
func (w *fair) settle() {
	for range 4 {
		w.now = w.now.Add(200 * time.Millisecond)
		w.room.Tick(w.now)
		w.save() // which kicks wait for
		w.endBatch()
		for _, g := range w.guests {
			g.read(len(g.wait))
		}
	}
	h, _ := w.room.Game().Handler.(*market)
	if h == nil {
		h = w.room.Game().Handler.(crier).market
	}
	for _, g := range w.guests {
		if g.live && (g.owed || g.clock != h.state.Clock) {
			w.t.Fatalf("in the end member %d shows %d, owed %t; the room is at %d", g.id, g.clock, g.owed, h.state.Clock)
		}
	}
}

// TestEachSeesWhatItIsShown takes rooms through joins, drops, slow readers, links that go, moves and crashes. After each
// state that a client takes up it has exactly what the room showed it then; no message comes before its state; and
// nobody goes back without being told.
func TestEachSeesWhatItIsShown(t *testing.T) {
	worlds := 60
	if underRace {
		worlds /= 6
	}
	for name, d := range map[string]rooms.Durability{"checkpoints": rooms.Checkpoint(time.Second), "journal": rooms.Journal()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := map[string]int{}
			for seed := range uint64(worlds) {
				w := newFair(newSeeded(t, seed), d, seed%2 == 0)
				for range 250 {
					w.step()
				}
				w.settle()
				for what, more := range map[string]int{"states": w.states, "messages": w.heard, "moves": w.moves, "crashes": w.crashes} {
					n[what] += more
				}
			}
			t.Log(n)
			if slices.Contains(slices.Collect(maps.Values(n)), 0) {
				t.Errorf("%v: the events don't reach what they are to test", n)
			}
		})
	}
}
