package gateway

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// Whatever happens to sockets, links and the room, a client that follows the protocol shows exactly what the room
// showed it at one version, hears of nothing before it sees it, and has all in the end.
func TestSharedStateThroughAnyTrouble(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		counts := map[string]int{}
		for seed := range uint64(16) {
			playTable(t, seed, counts)
			if t.Failed() {
				t.Fatalf("with seed %d", seed)
			}
		}
		t.Log(counts)
		for _, what := range []string{"asked", "resumed", "moved", "link broken", "caught up by version"} {
			if counts[what] == 0 {
				t.Errorf("%s: never", what)
			}
		}
	})
}

// table is a room in which cards lie on the table, where all see them, or in a member's hand.
type table struct {
	t       testing.TB
	r       *rand.Rand
	n       *node
	hosts   []*fakeHost
	counts  map[string]int
	viewers []*viewer

	// The room, which the test's goroutine plays.
	now     spread // as the author has it
	sent    spread // as of the last version
	changes []changed
	said    []note // since the last flush
	log     []note
	members map[wire.MemberID]*seat

	mu    sync.Mutex // guards the rest, which the clients' goroutines read
	epoch wire.Epoch
	clock wire.Version
	truth map[wire.StatePosition]spread
}

type card struct{ Hand, Value int } // hand 0 is the table

type spread map[int]card

// of returns what a member sees.
func (s spread) of(hand int) spread {
	out := spread{}
	for k, c := range s {
		if c.Hand == 0 || c.Hand == hand {
			out[k] = c
		}
	}
	return out
}

// changed is a card that came to a hand, left it, or changed there.
type changed struct {
	at        wire.Version
	hand, key int
}

// note is a reliable message. It tells of what the room showed by then.
type note struct {
	Seq     wire.Seq
	Of      wire.StatePosition
	Padding string
}

// seat is a member as the room knows it.
type seat struct {
	attachment
	hand int
	here bool
	owed bool
	have wire.Version // 0: all is to be sent
}

// cards are the body of one piece: cards that go, and those that come or change.
type cards struct {
	Gone    []int
	Put     map[int]card
	Hands   bool // of the hand, not the table
	Padding string
}

func (w *table) at() wire.StatePosition {
	return wire.StatePosition{StateEpoch: w.epoch, Version: w.clock}
}

// padding has sockets fill up.
func (w *table) padding(most int) string { return string(make([]byte, w.r.IntN(most))) }

// since returns the cards of a hand that have changed after a version.
func (w *table) since(v wire.Version, hand int) cards {
	out := cards{Put: map[int]card{}, Hands: hand != 0, Padding: w.padding(3000)}
	for _, c := range w.changes {
		if c.at <= v || c.hand != hand {
			continue
		}
		if now, ok := w.sent[c.key]; ok && now.Hand == hand {
			out.Put[c.key] = now
		} else {
			out.Gone = append(out.Gone, c.key)
		}
	}
	return out
}

// compare finds what has changed since the last version.
func (w *table) compare() (hands map[int]bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	hands = map[int]bool{}
	next := w.clock + 1 + wire.Version(w.r.IntN(50))
	for k := range 8 {
		was, had := w.sent[k]
		is, has := w.now[k]
		if had == has && was == is {
			continue
		}
		if had {
			hands[was.Hand] = true
			w.changes = append(w.changes, changed{next, was.Hand, k})
		}
		if has && (!had || is.Hand != was.Hand) {
			hands[is.Hand] = true
			w.changes = append(w.changes, changed{next, is.Hand, k})
		}
	}
	if len(hands) > 0 {
		w.clock, w.sent = next, maps.Clone(w.now)
		w.truth[w.at()] = w.sent
	}
	return hands
}

// flush sends what has changed ahead of what was said, and then those who are owed state what they lack.
func (w *table) flush(serve bool) {
	before := w.clock
	hands := w.compare()
	for _, s := range w.members {
		if s.here && hands[s.hand] {
			w.tell(s, w.since(before, s.hand), 0, hands[0])
		}
	}
	if hands[0] {
		w.toAll(wire.State{Version: w.clock, Body: encodeCards(w.since(before, 0))}.Append)
	}
	for _, m := range w.said {
		m.Of = w.at()
		w.log = append(w.log, m)
		w.toAll(w.frameOf(m).Append)
	}
	w.said = nil
	for _, s := range w.members {
		if !s.here || !s.owed || !serve {
			continue
		}
		flags := wire.StateCatchesUp
		if s.have == 0 {
			flags |= wire.StateWhole
		} else {
			w.counts["caught up by version"]++
		}
		w.tell(s, w.since(s.have, s.hand), flags, true)
		all := wire.State{Handle: s.Handle, Flags: flags, Version: w.clock, Body: encodeCards(w.since(s.have, 0))}
		s.link.Send(peer.KindOutput, all.Append(peer.AppendOutputHead(nil, s.Handle, w.epoch, peer.ToOnly, []wire.MemberID{s.Member})), nil)
		s.owed = false
	}
}

func encodeCards(c cards) []byte { b, _ := json.Marshal(c); return b }

func (w *table) frameOf(m note) wire.Message {
	b, _ := json.Marshal(m)
	return wire.Message{Type: wire.TypeMessage, Seq: m.Seq, Payload: b}
}

// tell sends a member what it alone sees.
func (w *table) tell(s *seat, c cards, flags wire.StateFlags, more bool) {
	f := wire.State{Handle: s.Handle, Flags: flags, Version: w.clock, Body: encodeCards(c)}
	if more {
		f.Flags |= wire.StateMore
	}
	s.link.Send(peer.KindTell, f.Append(peer.AppendTell(nil, s.who(s.Generation))), nil)
}

// toAll sends a frame to all members, once over each link.
func (w *table) toAll(frame func([]byte) []byte) {
	for l, h := range w.links() {
		b := frame(nil)
		copy(b[1:], peer.AppendRelease(nil, h))
		l.Send(peer.KindOutput, peer.AppendOutputHead(nil, h, w.epoch, peer.ToAll, nil), b)
	}
}

// links are those that lead to members, with the room's handle there.
func (w *table) links() map[*link.Link]wire.Handle {
	all := map[*link.Link]wire.Handle{}
	for _, s := range w.members {
		if s.here {
			all[s.link] = s.Handle
		}
	}
	return all
}

// serve handles what the gateway has sent to the room's host.
func (w *table) serve() {
	for i, h := range w.hosts {
		for len(h.got) > 0 {
			m := <-h.got
			select {
			case <-m.from.Done(): // the room's members there are gone
				continue
			default:
			}
			switch m.kind {
			case peer.KindAttach:
				a, err := peer.DecodeAttach(m.body)
				if err != nil {
					w.t.Fatal(err)
				}
				if x := (attachment{a, m.from, h}); i == len(w.hosts)-1 {
					w.attach(x)
				} else {
					x.refuse(&wire.Error{})
				}
			case peer.KindBehind:
				who, at, err := peer.DecodeBehind(m.body)
				if err != nil {
					w.t.Fatal(err)
				}
				if s := w.members[who.Member]; s.here && s.Generation == who.Generation && s.link == m.from {
					w.counts["asked"]++
					w.owe(s, at)
				}
			case peer.KindDetach:
				who, _ := peer.DecodeDetach(m.body)
				if s := w.members[who.Member]; s != nil && s.Generation == who.Generation && s.link == m.from {
					s.here = false
				}
			case peer.KindRelease:
				handle, _ := peer.DecodeRelease(m.body)
				for _, s := range w.members {
					s.here = s.here && (s.link != m.from || s.Handle != handle)
				}
			}
		}
	}
}

// rest waits until each client that is there is attached, however much waits for it. Moves, broken links and resumes
// begin from there.
func (w *table) rest() {
	until(w.t, "all are attached", func() bool {
		w.serve()
		there := 0
		for _, v := range w.viewers {
			if !v.gone {
				there++
			}
		}
		at, _ := w.n.Where(room)
		attached := 0
		for _, c := range w.n.conns.all() {
			for _, m := range c.Memberships() {
				if m.Attached {
					attached++
				}
			}
		}
		return attached == there && at.Members == there
	})
}

func (w *table) owe(s *seat, at wire.StatePosition) {
	s.owed, s.have = true, 0
	if at.StateEpoch == w.epoch {
		s.have = at.Version
	}
}

func (w *table) attach(a attachment) {
	s := w.members[a.Member]
	if s == nil {
		s = &seat{hand: len(w.members) + 1}
		w.members[a.Member] = s
	}
	if a.Why == peer.WhyResume {
		a.Generation = s.Generation + 1
	}
	s.attachment, s.here = a, true
	w.owe(s, a.State)
	facts := wire.Attach{How: wire.HowResumed, Host: a.host.id, Epoch: w.epoch, Incarnation: 7, Seq: a.At.Seq, Shares: true}
	if a.Why == peer.WhyJoin {
		facts.How, facts.Seq = wire.HowJoined, wire.Seq(len(w.log))
	}
	a.link.Send(peer.KindAttached, peer.AppendAttached(nil, a.who(a.Generation), facts), nil)
	for _, m := range w.log[facts.Seq:] {
		f := w.frameOf(m)
		f.Handle = a.Handle
		a.link.Send(peer.KindTell, f.Append(peer.AppendTell(nil, a.who(a.Generation))), nil)
	}
}

// move gives the room to another host, whose versions say nothing of the last one's.
func (w *table) move() {
	w.flush(true)
	old := w.epoch
	w.mu.Lock()
	w.epoch++
	w.clock = wire.Version(1 + w.r.IntN(200))
	w.changes = nil
	for k, c := range w.sent {
		w.changes = append(w.changes, changed{w.clock, c.Hand, k})
	}
	w.truth[w.at()] = w.sent
	w.mu.Unlock()
	next := startHost(w.t, fmt.Sprintf("h%d#1", w.epoch))
	w.hosts = append(w.hosts, next)
	w.n.dir.mu.Lock()
	w.n.dir.places[room] = []directory.Location{next.at(room, w.epoch)}
	w.n.dir.mu.Unlock()
	for l, h := range w.links() {
		l.Send(peer.KindGone, peer.Gone{Handle: h, Epoch: old}.Append(nil), nil)
	}
	for _, s := range w.members {
		s.here = false
	}
}

// viewer is a client that follows the protocol.
type viewer struct {
	w     *table
	hand  int
	ws    *websocket.Conn
	ended chan struct{} // closed when the connection's reader has ended
	gone  bool          // it has no connection

	mu     sync.Mutex // guards the rest
	wakes  *sync.Cond
	still  bool // it reads nothing
	closed bool
	member wire.MemberID
	token  []byte
	epoch  wire.Epoch
	seq    wire.Seq
	shows  spread
	at     wire.StatePosition
	holds  bool
	held   []note
	next   []byte // the fragments so far
}

func (w *table) join() {
	v := &viewer{w: w, hand: len(w.viewers) + 1, shows: spread{}}
	v.wakes = sync.NewCond(&v.mu)
	w.viewers = append(w.viewers, v)
	v.connect(wire.Join{Ref: 1, Mode: wire.ModeJoin, Kind: room.Kind(), Name: room.Name()})
	for v.has() == 0 { // hands are dealt in the order of joining
		w.serve()
		time.Sleep(100 * time.Microsecond)
	}
}

func (v *viewer) has() wire.MemberID {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.member
}

func (v *viewer) connect(first encoder) {
	ws, _, err := v.w.n.dialer().Dial(v.w.n.url, nil)
	if err != nil {
		v.w.t.Fatal(err)
	}
	setReadBuffer(v.w.t, ws.NetConn(), 16<<10)
	v.ws, v.closed, v.ended = ws, false, make(chan struct{})
	ws.WriteMessage(websocket.BinaryMessage, wire.Hello{Minor: wire.Minor, Instance: wire.Instance{byte(v.hand)}}.Append(nil))
	ws.WriteMessage(websocket.BinaryMessage, first.Append(nil))
	go v.read()
}

// leave breaks the connection, with what is on its way.
func (v *viewer) leave() {
	v.mu.Lock()
	v.closed = true
	v.mu.Unlock()
	v.wakes.Broadcast()
	v.ws.Close()
	<-v.ended
	v.held, v.next, v.holds, v.gone = nil, nil, false, true
}

func (v *viewer) resume() {
	v.gone = false
	v.connect(wire.Resume{Ref: 1, Token: v.token, At: wire.Position{Epoch: v.epoch, Seq: v.seq}, State: v.at})
}

func (v *viewer) stand(still bool) {
	v.mu.Lock()
	v.still = still
	v.mu.Unlock()
	v.wakes.Broadcast()
}

func (v *viewer) read() {
	defer close(v.ended)
	for {
		v.mu.Lock()
		for v.still && !v.closed {
			v.wakes.Wait()
		}
		v.mu.Unlock()
		_, msg, err := v.ws.ReadMessage()
		if err != nil {
			v.mu.Lock()
			defer v.mu.Unlock()
			if !v.closed {
				v.w.t.Errorf("member %d: %v", v.hand, err)
			}
			return
		}
		v.mu.Lock()
		err = v.take(msg)
		v.mu.Unlock()
		if err != nil {
			v.w.t.Errorf("member %d: %v", v.hand, err)
			return
		}
	}
}

func (v *viewer) take(msg []byte) error {
	switch wire.TypeOf(msg) {
	case wire.TypeJoined:
		f, err := wire.DecodeJoined(msg)
		v.member = f.Member
		return errors.Join(err, v.attached(f.Attach, f.Token))
	case wire.TypeAttached:
		f, err := wire.DecodeAttached(msg)
		return errors.Join(err, v.attached(f.Attach, f.Token))
	case wire.TypeOwed:
		v.holds, v.next = true, nil
	case wire.TypeState:
		f, err := wire.DecodeState(msg)
		return errors.Join(err, v.state(f))
	case wire.TypeMessage:
		f, err := wire.DecodeMessage(msg)
		var m note
		if err := errors.Join(err, json.Unmarshal(f.Payload, &m)); err != nil {
			return err
		}
		if v.holds {
			v.held = append(v.held, m)
			return nil
		}
		return v.hear(m)
	case wire.TypeLeft:
		return fmt.Errorf("left: % x", msg)
	case wire.TypeError:
		f, err := wire.DecodeError(msg)
		if err != nil || f.Code/100 != 2 {
			return fmt.Errorf("%+v, %w", f, err)
		}
		v.ws.WriteMessage(websocket.BinaryMessage,
			wire.Resume{Ref: 1, Token: v.token, At: wire.Position{Epoch: v.epoch, Seq: v.seq}, State: v.at}.Append(nil))
	}
	return nil
}

func (v *viewer) attached(a wire.Attach, token []byte) error {
	if !a.Shares {
		return errors.New("the room does not say that it shares")
	}
	if a.How != wire.HowResumed {
		v.seq, v.held = a.Seq, nil
	}
	v.epoch, v.holds, v.next = a.Epoch, true, nil
	if len(token) > 0 {
		v.token = append([]byte(nil), token...)
	}
	return nil
}

func (v *viewer) state(f wire.State) error {
	if v.holds && f.Flags&wire.StateCatchesUp == 0 {
		return errors.New("the gateway passes a change on while state is owed")
	}
	v.next = append(v.next, f.Body...)
	if f.Flags&wire.StateMore != 0 {
		return nil
	}
	var parts []cards
	for d := json.NewDecoder(bytes.NewReader(v.next)); d.More(); {
		var c cards
		if err := d.Decode(&c); err != nil {
			return err
		}
		parts = append(parts, c)
	}
	if f.Flags&wire.StateWhole != 0 {
		v.shows = spread{}
	}
	for _, c := range parts { // a card that goes from a hand to the table is gone in one and put in the other
		for _, k := range c.Gone {
			if has, ok := v.shows[k]; ok && (has.Hand != 0) == c.Hands {
				delete(v.shows, k)
			}
		}
	}
	for _, c := range parts {
		maps.Copy(v.shows, c.Put)
	}
	v.at, v.next, v.holds = wire.StatePosition{StateEpoch: v.epoch, Version: f.Version}, nil, false
	if want, ok := v.w.shown(v.at); !ok || !maps.Equal(want.of(v.hand), v.shows) {
		return fmt.Errorf("at %v it shows %v, want %v", v.at, v.shows, want.of(v.hand))
	}
	held := v.held
	v.held = nil
	for _, m := range held {
		if err := v.hear(m); err != nil {
			return err
		}
	}
	return nil
}

func (w *table) shown(at wire.StatePosition) (spread, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s, ok := w.truth[at]
	return s, ok
}

func (v *viewer) hear(m note) error {
	if m.Seq != v.seq+1 {
		return fmt.Errorf("message %d after %d", m.Seq, v.seq)
	}
	v.seq = m.Seq
	if v.at.StateEpoch > m.Of.StateEpoch || v.at.StateEpoch == m.Of.StateEpoch && v.at.Version >= m.Of.Version {
		return nil
	}
	then, _ := v.w.shown(m.Of) // what changed since may be nothing to this member
	if v.at.StateEpoch < m.Of.StateEpoch || !maps.Equal(then.of(v.hand), v.shows) {
		return fmt.Errorf("at %v it hears of %v", v.at, m.Of)
	}
	return nil
}

func playTable(t testing.TB, seed uint64, counts map[string]int) {
	r := rand.New(rand.NewPCG(seed, 2))
	w := &table{
		t: t, r: r, counts: counts, epoch: 10, clock: 1000, now: spread{}, sent: spread{},
		members: map[wire.MemberID]*seat{}, truth: map[wire.StatePosition]spread{},
		hosts: []*fakeHost{startHost(t, "h10#1")},
		n: start(t, limits(func(l *Limits) {
			l.SendBuffer, l.OutboxBytes = 4<<10, 1<<20
			l.Joins, l.JoinRate, l.AddressHandshakes = 1000, 1000, 1000
		})),
	}
	w.truth[w.at()] = w.sent
	w.n.dir.put(w.hosts[0].at(room, 10))
	for range 4 {
		w.join()
	}
	for range 700 {
		w.serve()
		v := w.viewers[r.IntN(len(w.viewers))]
		switch n := r.IntN(1000); {
		case n < 400:
			k := r.IntN(8)
			if _, ok := w.now[k]; ok && r.IntN(4) == 0 {
				delete(w.now, k)
			} else {
				w.now[k] = card{r.IntN(len(w.viewers) + 1), r.IntN(50)}
			}
		case n < 500:
			w.said = append(w.said, note{Seq: wire.Seq(len(w.log) + len(w.said) + 1), Padding: w.padding(1000)})
		case n < 930:
			w.flush(r.IntN(3) > 0)
		case n < 970:
			if !v.gone {
				v.stand(r.IntN(3) > 0)
			}
		case n < 985:
			if w.rest(); v.gone {
				v.resume()
				counts["resumed"]++
			} else {
				v.leave()
			}
		case n < 992:
			w.rest()
			for l := range w.links() {
				l.Close(nil)
				counts["link broken"]++
			}
			for _, s := range w.members {
				s.here = false
			}
		case n < 996:
			w.rest()
			w.move()
			counts["moved"]++
		default:
			time.Sleep(time.Duration(r.IntN(5)) * time.Millisecond)
		}
		if t.Failed() {
			break
		}
	}
	for _, v := range w.viewers {
		if v.gone {
			w.rest()
			v.resume()
		}
		v.stand(false)
	}
	if !t.Failed() {
		w.settle()
	}
	for _, v := range w.viewers {
		v.leave()
	}
	w.n.stop()
}

// settle plays on until all have all.
func (w *table) settle() {
	for end := deadline(w.t); !w.t.Failed(); time.Sleep(time.Millisecond) {
		w.serve()
		w.flush(true)
		lacks := ""
		for _, v := range w.viewers {
			v.mu.Lock()
			if !maps.Equal(w.now.of(v.hand), v.shows) || v.seq != wire.Seq(len(w.log)) || v.holds {
				lacks += fmt.Sprintf("\nmember %d at %v shows %v, want %v; has heard %d of %d; waits for state: %t",
					v.hand, v.at, v.shows, w.now.of(v.hand), v.seq, len(w.log), v.holds)
			}
			v.mu.Unlock()
		}
		if lacks == "" {
			return
		}
		if time.Now().After(end) {
			w.t.Errorf("in the end:%s", lacks)
		}
	}
}
