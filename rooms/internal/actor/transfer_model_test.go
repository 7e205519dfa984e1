package actor

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/test/support/oldlead"
	"github.com/limpet-games/limpet/wire"
)

// Travellers carry a count of their trips between four rooms, which crash, migrate, close and forget. Orders are late,
// repeated and reordered, and old tokens come back. Nobody is ever in two rooms or has an old count, and in the end
// everybody is in one.
func TestTransferredMemberIsInExactlyOneRoom(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newAtlas(t, rapid.Uint64().Draw(t, "kinds"))
		for _, word := range rapid.SliceOfN(rapid.Uint64(), 100, 400).Draw(t, "steps") {
			w.step(mix(word))
			w.check()
		}
		w.finish()
	})
}

// mix spreads rapid's numbers, most of which are small.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// atlas is the rooms, the network between them, and the clients.
type atlas struct {
	t       *rapid.T
	now     time.Time
	serial  uint64 // for epochs, handles and instances
	zones   []*zone
	orders  []*orderInFlight // never delivered for the last time
	tabs    []*tab
	tokens  []ticket               // all that were ever issued
	trips   map[wire.MemberID]int  // the highest count with which a traveller has arrived
	excused map[wire.MemberID]bool // its room was closed
}

// zone is a room with its host and its store.
type zone struct {
	w           *atlas
	id          wire.RoomID
	kind        rooms.Kind
	room        *Room // nil if it is down or does not exist
	game        *zoneGame
	incarnation wire.Incarnation // 0 if it does not exist
	out         []zoneFrame

	body          []byte
	entries       [][]byte
	base, written uint64
}

type zoneFrame struct {
	to    *line
	kind  peer.Kind
	body  []byte
	after uint64
}

type zoneGame struct {
	w    *atlas
	book struct{ Trips map[rooms.MemberID]int }
}

func (g *zoneGame) State() any { return &g.book }

func (g *zoneGame) Join(_ rooms.Room, m rooms.Member, data []byte) error {
	n, _ := strconv.Atoi(string(data))
	g.book.Trips[m.ID()] = n
	id := wire.MemberID(m.ID())
	g.w.trips[id] = max(g.w.trips[id], n)
	return nil
}

func (g *zoneGame) Leave(_ rooms.Room, m rooms.Member, _ rooms.Reason) { delete(g.book.Trips, m.ID()) }

// Input is the target's name, and what else to do.
func (g *zoneGame) Input(r rooms.Room, m rooms.Member, data []byte) error {
	who := []rooms.Member{m}
	if data[1]%4 == 0 {
		who = slices.Collect(r.Members)
	}
	next := func(m rooms.Member) any { return strconv.AppendInt(nil, int64(g.book.Trips[m.ID()]+1), 10) }
	if _, err := oldlead.Start(r, rooms.To{Kind: "zone", Name: string(data[:1]), Join: next}, who...); err == nil && data[1]%16 == 0 {
		r.Close("done")
	}
	return nil
}

// orderInFlight is one call of a host.
type orderInFlight struct {
	from    *zone
	asker   *Room // nil once it has an answer, or has timed out
	order   transfer.SeatRequest
	replier *Room // of the last delivery
	to      *zone
	answer  transfer.SeatResponse
	kept    commit.Promise
	err     error
}

type ticket struct {
	member      wire.MemberID
	zone        *zone
	incarnation wire.Incarnation
	gen         wire.Generation
}

// tab is a client instance.
type tab struct {
	ticket
	instance wire.Instance
	line     *line // nil without a connection
	attached bool
	over     bool
	at       wire.Position
	next     wire.Input
}

// line is a tab's connection, as a Port.
type line struct {
	tab    *tab
	zone   *zone
	handle wire.Handle
}

func (l *line) Handle() wire.Handle                 { return l.handle }
func (l *line) SendAhead(peer.Kind, []byte, []byte) {}
func (l *line) Send(kind peer.Kind, head, tail []byte) {
	l.zone.out = append(l.zone.out, zoneFrame{l, kind, append(bytes.Clone(head), tail...), l.zone.room.Commit().Depends()})
}

const zoneGrace = 8 * time.Second

func newAtlas(t *rapid.T, kinds uint64) *atlas {
	w := &atlas{t: t, now: start, trips: map[wire.MemberID]int{}, excused: map[wire.MemberID]bool{}}
	for i := range 4 {
		z := &zone{w: w, id: wire.Room("zone", string(rune('a'+i)))}
		bits := mix(kinds) >> (8 * i)
		kind, err := rooms.Kind{
			Name: "zone", Grace: zoneGrace << (bits & 1),
			Durability: []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()}[bits>>1&1],
			New: func() rooms.Handler {
				z.game = &zoneGame{w: w}
				z.game.book.Trips = map[rooms.MemberID]int{}
				return z.game
			}, Routes: playRoutes,
		}.Checked()
		w.must(err)
		z.kind = kind
		w.zones = append(w.zones, z)
	}
	first := w.zones[0]
	first.create(wire.Instance{})
	for id := range wire.MemberID(2) {
		w.dial(w.newTab(ticket{id + 1, first, 0, 1}), peer.WhyJoin)
	}
	first.save()
	return w
}

func (w *atlas) must(err error) {
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *atlas) draw() uint64 { w.serial++; return w.serial }

func (w *atlas) step(word uint64) {
	z, arg := w.zones[word>>8%4], word>>16
	switch op := word % 64; {
	case op < 12:
		w.travel(arg)
	case op < 24:
		w.settle() // most transfers succeed at once, so that routes get long
	case op < 30:
		z.save()
	case op < 33:
		z.append()
	case op < 41:
		w.deliver(w.pickOrder(arg))
	case op < 46:
		w.reply(w.pickOrder(arg))
	case op < 48:
		w.timeOut(w.pickOrder(arg))
	case op < 51:
		w.sleep(time.Duration(arg%3000) * time.Millisecond)
	case op < 52:
		w.sleep(3 * zoneGrace)
	case op < 54:
		z.crash()
		if arg%2 == 0 {
			z.restore()
		}
	case op < 55:
		z.restore()
	case op < 56:
		z.migrate()
	case op < 58:
		z.forget()
	case op < 59:
		w.hangUp(w.tabs[arg%uint64(len(w.tabs))])
	case op < 60:
		w.resumeAll()
	default:
		w.dial(w.newTab(w.tokens[arg%uint64(len(w.tokens))]), peer.WhyResume)
	}
	w.flush()
}

func (w *atlas) travel(arg uint64) {
	var live []*tab
	for _, c := range w.tabs {
		if c.attached {
			live = append(live, c)
		}
	}
	if len(live) > 0 {
		c := live[arg%uint64(len(live))]
		c.zone.room.Input(w.now, c.line, c.who(), c.next, []byte{'a' + byte(arg>>8%4), byte(arg >> 16)})
		c.next++
	}
}

// pickOrder prefers recent ones.
func (w *atlas) pickOrder(arg uint64) *orderInFlight {
	n := uint64(len(w.orders))
	if n == 0 {
		return nil
	}
	return w.orders[n-1-arg>>1%[]uint64{n, min(n, 3)}[arg&1]]
}

func (w *atlas) deliver(o *orderInFlight) {
	if o == nil {
		return
	}
	z := o.to
	if z.incarnation == 0 && o.order.Incarnation == 0 {
		z.create(o.order.ID)
	}
	switch o.replier, o.kept = z.room, (commit.Promise{}); {
	case z.room != nil:
		o.answer, o.kept, o.err = z.room.ReserveSeats(w.now, o.from.id, o.order)
	case z.incarnation == 0:
		o.err = wire.Refuse(wire.CodeNoRoom, "no such room")
	default:
		o.err = wire.Refuse(wire.CodeUnavailable, "down")
	}
}

func (w *atlas) reply(o *orderInFlight) {
	if o != nil && (o.err != nil || o.replier != nil && o.replier.Commit().Durable(o.kept)) {
		w.answer(o, o.answer, o.err)
	}
}

func (w *atlas) timeOut(o *orderInFlight) {
	if o != nil {
		w.answer(o, transfer.SeatResponse{}, wire.Refuse(wire.CodeTimeout, "no answer"))
	}
}

func (w *atlas) answer(o *orderInFlight, a transfer.SeatResponse, err error) {
	if o.asker != nil && o.asker == o.from.room {
		if wire.CodeOf(err) != nil && wire.CodeOf(err).Code == wire.CodeRoomClosed && o.asker.env.Closed() { // each waits for the other
			for _, g := range o.order.Members {
				w.excused[g.ID] = true
			}
		}
		o.asker.Finish(w.now, SeatResult{o.order, a, err})
	}
	o.asker = nil
}

// settle does all that is due in the rooms that are up.
func (w *atlas) settle() {
	for range 2 {
		for _, z := range w.zones {
			z.save()
		}
		for _, o := range w.orders {
			if o.asker != nil {
				w.deliver(o)
				o.to.save()
				w.reply(o)
			}
		}
	}
	w.resumeAll()
}

// sleep lets time pass. Clients keep trying meanwhile, so none is away for a Grace by its own fault.
func (w *atlas) sleep(d time.Duration) {
	for ; d > 0; d -= time.Second {
		w.resumeAll()
		w.now = w.now.Add(min(d, time.Second))
		for _, z := range w.zones {
			if z.room != nil {
				z.room.Tick(w.now)
			}
		}
		w.flush()
	}
}

func (w *atlas) resumeAll() {
	for range 3 {
		for _, z := range w.zones {
			z.append()
		}
		for _, c := range w.tabs {
			if !c.over && c.line == nil {
				w.dial(c, peer.WhyResume)
			}
		}
	}
}

func (w *atlas) newTab(k ticket) *tab {
	c := &tab{ticket: k}
	binary.BigEndian.PutUint64(c.instance[:], w.draw())
	w.tabs = append(w.tabs, c)
	return c
}

func (c *tab) who() peer.Who {
	return peer.Who{Handle: c.line.handle, Member: c.member, Generation: c.gen}
}

func (w *atlas) dial(c *tab, why peer.Why) {
	z := c.zone
	if c.over = z.incarnation == 0; z.room == nil {
		return
	}
	c.line = &line{c, z, wire.Handle(w.draw())}
	z.room.Attach(w.now, c.line, peer.Attach{Handle: c.line.handle, Member: c.member, Generation: c.gen, Instance: c.instance,
		Why: why, Incarnation: c.incarnation, At: c.at, Data: []byte("0")})
	w.flush()
}

func (w *atlas) hangUp(c *tab) {
	if l := c.line; l != nil && l.zone.room != nil {
		l.zone.room.PortDown(w.now, l)
	}
	c.line, c.attached = nil, false
}

func (w *atlas) hear(c *tab, kind peer.Kind, body []byte) {
	w.t.Logf("%s: member %d in %s: %s", w.now.Sub(start), c.member, c.zone.id, frameText(c.line.handle, kind, body))
	switch kind {
	case peer.KindAttached:
		who, a, err := peer.DecodeAttached(body)
		w.must(err)
		c.attached, c.gen, c.incarnation, c.next = true, who.Generation, a.Incarnation, a.Applied+1
		c.at = wire.Position{Epoch: a.Epoch, Seq: a.Seq}
		w.tokens = append(w.tokens, c.ticket)
	case peer.KindLeft, peer.KindRefused, peer.KindGone:
		w.hangUp(c)
		if led, ok := peer.DecodeLed(kind, body); ok && kind != peer.KindGone {
			c.ticket, c.at = ticket{c.member, w.zone(led.Room), led.Incarnation, led.Generation}, wire.Position{}
			w.tokens = append(w.tokens, c.ticket)
			return
		}
		_, e, _ := peer.DecodeRefused(body)
		c.over = kind != peer.KindRefused || e.Code != wire.CodeBusy
	}
}

func (w *atlas) zone(id wire.RoomID) *zone { return w.zones[id.Name()[0]-'a'] }

// flush does what a host does after each event.
func (w *atlas) flush() {
	for _, z := range w.zones {
		r := z.room
		if r == nil {
			continue
		}
		w.must(r.Failure())
		r.Flush(w.now)
		for len(z.out) > 0 && z.out[0].after <= z.written {
			f := z.out[0]
			if z.out = z.out[1:]; f.to.tab.line == f.to {
				w.hear(f.to.tab, f.kind, f.body)
			}
		}
		for _, o := range r.requests(w.now).seats {
			w.orders = append(w.orders, &orderInFlight{from: z, asker: r, order: o, to: w.zone(o.Room)})
		}
		if s := transfer.Save(&r.members.Transit.Out, &r.members.Transit.In); r.env.Closed() && s.Incoming != nil {
			for _, x := range s.Reserved {
				w.excused[x.Member.ID] = true
			}
			for _, x := range s.Incoming.Expired {
				w.excused[x.ID] = true
			}
		}
	}
}

func (z *zone) start(change func(*Config)) {
	w := z.w
	cfg := Config{Kind: &z.kind, Room: z.id, Incarnation: z.incarnation, Epoch: wire.Epoch(w.draw()), Host: "h", Saved: z.body,
		JournalBase: z.base, Time: w.now}
	change(&cfg)
	r, err := New(cfg, w.now)
	w.must(err)
	if why := r.Recovery().Diverged(); why != "" {
		w.t.Fatalf("replay of %s: %s", z.id, why)
	}
	z.room = r
}

func (z *zone) create(by wire.Instance) {
	z.incarnation, z.body, z.entries, z.base, z.written = wire.Incarnation(z.w.draw()), nil, nil, 0, 0
	z.start(func(c *Config) { c.Request = by })
	z.save()
}

func (z *zone) append() {
	if z.room == nil || !z.room.Commit().Journaling() {
		return
	}
	_, entries := z.room.Entries()
	z.entries, z.written = append(z.entries, entries...), z.room.Commit().LastEntry()
	z.room.Appended(z.w.now, z.written)
	z.w.flush()
}

// save stores a checkpoint, or the tombstone of a room that is done.
func (z *zone) save() {
	if z.append(); z.room == nil {
		return
	}
	done := z.room.env.Closed() && !z.room.Roster().HasRedirects()
	body, cut, err := z.room.Encoder().Encode()
	z.w.must(err)
	z.body, z.base, z.entries = body, cut.Journal(), nil
	z.room.Saved(z.w.now, cut)
	if z.w.flush(); done {
		z.crash()
		z.incarnation = 0
	}
}

func (z *zone) crash() {
	z.w.t.Logf("%s stops", z.id)
	z.room, z.out = nil, nil
	for _, c := range z.w.tabs {
		if c.zone == z {
			z.w.hangUp(c)
		}
	}
}

func (z *zone) restore() {
	if z.room == nil && z.incarnation != 0 {
		z.start(func(c *Config) { c.Journal = z.entries })
	}
}

func (z *zone) migrate() {
	if z.save(); z.room == nil {
		return
	}
	z.save() // with what that has set off
	if z.room == nil {
		return
	}
	baggage, err := z.room.Pack(z.w.now)
	z.w.must(err)
	z.crash()
	z.start(func(c *Config) { c.MigrationState = baggage })
}

// forget stands for so many other members passing through that the room's bounded memories overflow.
func (z *zone) forget() {
	if z.room == nil {
		return
	}
	z.room.ownTravel()
	z.room.members.Transit.In.Activate()
	for i := range wire.MemberID(2 * transfer.PastBlock) {
		z.room.members.Transit.In.Remember(1000+i, 1)
	}
	past := z.room.contents()
	for _, k := range slices.Clone(past.Kicked) {
		z.room.members.ForgetPast(k.ID)
	}
	for _, d := range slices.Clone(past.Departed) {
		z.room.members.ForgetPast(d.ID)
	}
}

// check returns the room of each traveller that is in one.
func (w *atlas) check() map[wire.MemberID]*zone {
	where := map[wire.MemberID]*zone{}
	for _, z := range w.zones {
		if z.room == nil {
			continue
		}
		for m := range z.room.members.Each {
			id := m.WireID
			if other := where[id]; other != nil {
				w.t.Fatalf("member %d is in %s and in %s", id, other.id, z.id)
			}
			if got := z.game.book.Trips[rooms.MemberID(id)]; got != w.trips[id] {
				w.t.Fatalf("member %d is in %s with the data of trip %d, after trip %d", id, z.id, got, w.trips[id])
			}
			where[id] = z
		}
	}
	return where
}

// finish ends all faults, and waits for the transfers in flight.
func (w *atlas) finish() {
	for range 60 {
		for _, z := range w.zones {
			z.restore()
		}
		w.settle()
		w.sleep(time.Second)
	}
	where := w.check()
	for id := range w.trips {
		plays := slices.ContainsFunc(w.tabs, func(c *tab) bool { return c.member == id && c.attached })
		if !w.excused[id] && (where[id] == nil || !plays) {
			w.t.Fatalf("member %d is in no room: %s", id, w.describe())
		}
	}
	for _, z := range w.zones {
		if r := z.room; r != nil && (r.Roster().HasRedirects() || r.awaitsMembers() || r.env.Closed()) {
			w.t.Fatalf("%s can't be unloaded", z.id)
		}
	}
}

// describe lists the transfers in flight.
func (w *atlas) describe() (text string) {
	for _, z := range w.zones {
		if z.room != nil {
			for _, l := range transfer.Save(&z.room.members.Transit.Out, &z.room.members.Transit.In).Redirects {
				text += fmt.Sprintf("\n%s (closed: %t) leads %+v", z.id, z.room.env.Closed(), *l)
			}
		}
	}
	return text
}
