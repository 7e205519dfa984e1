package actor

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/membership"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// tourSteps are the events of a tour. Between them, the client is disconnected.
var tourSteps = []struct {
	name string
	do   func(*tour)
}{
	{"reconnect", func(w *tour) { w.connect(1) }},
	{"flap", (*tour).flap},
	{"reload", func(w *tour) { w.reload(); w.connect(1) }},
	{"crash", (*tour).crash},
	{"onward", func(w *tour) { w.transfer(1) }},
	{"back", func(w *tour) { w.transfer(2) }},
	{"settle", (*tour).settle},
}

// After every sequence of steps the client reaches its member, and the invariants of package membership hold throughout.
func TestEveryShortTourKeepsTheMember(t *testing.T) {
	for name, c := range map[string]struct {
		durability rooms.Durability
		oldGateway bool
		steps      int
	}{
		"checkpoint":        {rooms.Checkpoint(time.Second), false, 5},
		"journal":           {rooms.Journal(), false, 4},
		"gateway of 0.10.0": {rooms.Checkpoint(time.Second), true, 4},
	} {
		if testing.Short() {
			c.steps--
		}
		t.Run(name, func(t *testing.T) {
			eachSequence(nil, c.steps, func(steps []int) {
				w := newTour(t, c.durability, c.oldGateway)
				for _, i := range steps {
					w.done = append(w.done, tourSteps[i].name)
					tourSteps[i].do(w)
				}
				w.finish()
			})
		})
	}
}

func eachSequence(prefix []int, more int, try func([]int)) {
	if more == 0 {
		try(prefix)
		return
	}
	for i := range tourSteps {
		eachSequence(append(prefix, i), more-1, try)
	}
}

// A crash leaves the token far ahead. The client connects once in transit, and the member moves on before it follows.
func TestConnectionInTransitDoesNotRenumberTheStay(t *testing.T) {
	for _, oldGateway := range []bool{false, true} {
		for next := 1; next <= 2; next++ {
			w := newTour(t, rooms.Checkpoint(time.Second), oldGateway)
			w.flap()
			w.crash()
			w.transfer(1)
			w.connect(1)
			w.transfer(next)
			w.finish()
		}
	}
}

// tour is one member that is transferred between three rooms, with its client.
type tour struct {
	t          *testing.T
	done       []string
	oldGateway bool
	now        time.Time
	stops      [3]*tourStop
	network    []func()    // work that the rooms have asked for
	stays      []tourToken // the first token of each stay, as its room has numbered it
	issued     []tourToken

	token    tourToken
	instance wire.Instance
	at       wire.Position
}

const tourist = 1

type tourToken struct {
	stop  int
	epoch wire.Epoch
	gen   wire.Generation
	stay  int // index in tour.stays; a real token does not tell
}

// tourStop is a room with its host.
type tourStop struct {
	part.Outside
	w    *tour
	cfg  Config // with what the store has
	room *Room
}

type tourGame struct {
	rooms.Base
	w     *tour
	state int
}

var tourGameRoutes = []rooms.Route{
	rooms.OnJoin((*tourGame).Join),
	rooms.OnInput((*tourGame).Input),
	rooms.OnRequest((*tourGame).Request),
}

func (g *tourGame) State() any { return &g.state }

func (g *tourGame) Join(r rooms.Room, who rooms.Member, _ []byte) error {
	if m, ok := who.(*member.Member); ok && m.WireID == tourist && !r.(*handlerRoom).r.env.Replaying {
		w, n := g.w, len(g.w.stays)
		w.check(n == 0 || m.Gen > w.stays[n-1].gen, "stay %d follows %v", m.Gen, w.stays)
		w.stays = append(w.stays, tourToken{stop: stopOf(r.(*handlerRoom).r.env.Room), gen: m.Gen, stay: n})
	}
	return nil
}

func (*tourGame) Request(rooms.Room, rooms.Member, []byte) ([]byte, error) { return nil, nil }

// Input is from a room's guide, who stays there.
func (g *tourGame) Input(r rooms.Room, _ rooms.Member, to []byte) error {
	g.w.must(rooms.Transfer(r, rooms.To{Kind: "stop", Name: string(to)}, r.Member(tourist)))
	return nil
}

func stopOf(id wire.RoomID) int { return int(id.Name()[0] - '0') }

func newTour(t *testing.T, d rooms.Durability, oldGateway bool) *tour {
	w := &tour{t: t, now: start, oldGateway: oldGateway, instance: wire.Instance{1}}
	kind, err := rooms.Kind{Name: "stop", Durability: d, Grace: time.Hour, New: func() rooms.Handler { return &tourGame{w: w} }, Routes: tourGameRoutes}.Checked()
	w.must(err)
	for i := range w.stops {
		w.stops[i] = &tourStop{w: w, cfg: Config{Kind: &kind, Room: wire.Room("stop", fmt.Sprint(i)), Incarnation: 3, Epoch: 5, Build: "one"}}
	}
	w.crash()
	first := w.stops[0]
	first.room.Attach(w.now, new(tourLine), peer.Attach{Member: tourist, Generation: 1, Instance: w.instance})
	w.token = tourToken{epoch: first.cfg.Epoch, gen: 1}
	w.connect(1)
	for _, s := range w.stops {
		s.save()
	}
	return w
}

func (w *tour) check(ok bool, format string, args ...any) {
	if !ok {
		w.t.Fatalf("after %v: %s", w.done, fmt.Sprintf(format, args...))
	}
}

func (w *tour) must(err error) { w.check(err == nil, "%v", err) }

// crash restores all rooms. A journal has every event, because output waits for it.
func (w *tour) crash() {
	for _, s := range w.stops {
		if s.room != nil {
			s.append()
		}
		s.cfg.Epoch++
		s.cfg.Time = w.now
		room, err := New(s.cfg, w.now)
		w.must(err)
		w.check(room.Recovery().Diverged() == "", "replay: %s", room.Recovery().Diverged())
		s.room = room
	}
}

func (s *tourStop) append() {
	if s.room.Commit().Journaling() {
		_, entries := s.room.Entries()
		s.cfg.Journal = append(s.cfg.Journal, entries...)
		s.room.Appended(s.w.now, s.room.Commit().LastEntry())
	}
}

func (s *tourStop) save() {
	s.append()
	if s.cfg.Saved != nil && !s.room.Urgent() && (s.room.Commit().Journaling() || !s.room.Dirty()) {
		return
	}
	body, mark, err := s.room.Encoder().Encode()
	s.w.must(err)
	s.cfg.Saved, s.cfg.JournalBase, s.cfg.Journal = body, mark.Journal(), nil
	s.room.Saved(s.w.now, mark)
}

func (s *tourStop) later(to *tourStop, result Result) {
	s.w.network = append(s.w.network, func() { to.room.Finish(s.w.now, result) })
}

func (s *tourStop) Send(p *mail.Packet) { s.later(s.w.stops[stopOf(p.Destination())], Received{p}) }

func (*tourStop) Read(route.Reading) {}

func (s *tourStop) FindTarget(q transfer.TargetRequest) {
	s.later(s, TargetResult{Request: q, Room: q.Room})
}

func (s *tourStop) RequestSeats(q transfer.SeatRequest) {
	resp, _, err := s.w.stops[stopOf(q.Room)].room.ReserveSeats(s.w.now, s.cfg.Room, q)
	s.later(s, SeatResult{q, resp, err})
}

// settle saves all rooms, finishes a transfer, and has each source poll its target.
func (w *tour) settle() {
	for range 2 {
		w.now = w.now.Add(transfer.MaxSeatPoll)
		for busy := true; busy; w.network = nil {
			for _, s := range w.stops {
				s.save()
				s.room.Flush(w.now)
				s.room.Dispatch(w.now, s)
				w.must(s.room.Failure())
			}
			for _, deliver := range w.network {
				deliver()
			}
			busy = len(w.network) > 0
		}
	}
	for i, s := range w.stops {
		w.check((s.room.members.Get(tourist) != nil) == (i == w.current().stop), "room %d is wrong about the member", i)
		w.check(!s.room.Roster().InTransit(tourist), "the transfer has no outcome")
	}
}

func (w *tour) current() tourToken { return w.stays[len(w.stays)-1] }

// transfer finishes the previous transfer, and starts one to the room that is so many further.
func (w *tour) transfer(further int) {
	w.settle()
	from, line := w.current().stop, new(tourLine)
	room := w.stops[from].room
	guide := peer.Who{Member: wire.MemberID(tourist + 1 + room.Roster().Len()), Generation: 1}
	room.Attach(w.now, line, peer.Attach{Member: guide.Member, Generation: 1})
	room.Input(w.now, line, guide, 1, fmt.Append(nil, (from+further)%len(w.stops)))
	w.check(room.Roster().InTransit(tourist), "the transfer has not started")
}

// tourLine is a connection. It keeps the frames that can change its client's token.
type tourLine struct {
	member.Discard
	frames []zoneFrame
}

func (l *tourLine) Send(kind peer.Kind, head, _ []byte) {
	if kind == peer.KindAttached || kind == peer.KindRefused || kind == peer.KindLeft {
		l.frames = append(l.frames, zoneFrame{kind: kind, body: bytes.Clone(head)})
	}
}

// present resumes with the client's token. It returns the response, and whether the connection got the member.
func (w *tour) present() (frames []zoneFrame, holds bool) {
	room, line := w.stops[w.token.stop].room, new(tourLine)
	a := peer.Attach{Member: tourist, Why: peer.WhyResume, Incarnation: 3, Generation: w.token.gen, Instance: w.instance, At: w.at}
	if !w.oldGateway {
		a.TokenEpoch = w.token.epoch
	}
	room.Flush(w.now)
	room.Attach(w.now, line, a)
	m := room.members.Get(tourist)
	holds = m != nil && m.IsBound() && m.Port() == Port(line)
	if holds {
		epochUnknown := a.TokenEpoch == 0 && a.At.Epoch == 0
		w.check(w.token.stay == w.current().stay || epochUnknown, "token %+v got the member in %+v", w.token, w.current())
		w.check(m.Gen > a.Generation, "a resume with generation %d got %d", a.Generation, m.Gen)
		w.token.stay = w.current().stay
		room.Request(w.now, line, m.Who(), m.Applied+1, m.Applied, nil) // its response waits with a redirect
	}
	room.PortDown(w.now, line)
	return line.frames, holds
}

// connect resumes over a connection that breaks after so many frames, and reports whether it got the member.
func (w *tour) connect(survive int) bool {
	frames, holds := w.present()
	for _, f := range frames[:min(survive, len(frames))] {
		if f.kind == peer.KindAttached {
			who, at, err := peer.DecodeAttached(f.body)
			w.must(err)
			w.token.epoch, w.token.gen, w.at = at.Epoch, who.Generation, wire.Position{Epoch: at.Epoch, Seq: at.Seq}
			if peer.HasDeparted(f.body) && !w.oldGateway {
				w.token.gen = 1
			}
		} else {
			w.follow(f)
		}
	}
	w.issued = append(w.issued, w.token)
	return holds
}

func (w *tour) follow(f zoneFrame) {
	led, ok := peer.DecodeLed(f.kind, f.body)
	w.check(ok, "token %+v got %s", w.token, frameText(0, f.kind, f.body))
	i := slices.IndexFunc(w.stays, func(s tourToken) bool { return s.gen == led.Generation && s.stop == stopOf(led.Room) })
	w.check(i > w.token.stay, "token %+v is redirected to %+v, which is no later one of the stays %+v", w.token, led, w.stays)
	w.token, w.at = w.stays[i], wire.Position{}
	w.token.epoch = led.Epoch
}

// flap follows all redirects, and reconnects more often than the slack of two transfers allows for.
func (w *tour) flap() {
	before := len(w.issued)
	for range 2*membership.Slack + 8 {
		w.connect(2)
	}
	w.issued = append(w.issued[:before], w.token)
}

func (w *tour) reload() {
	w.instance[0]++
	w.at = wire.Position{}
}

// finish has the client follow its member, and then tries the tokens of all earlier stays.
func (w *tour) finish() {
	w.settle()
	for hops := 1; !w.connect(2); hops++ {
		w.check(hops < len(w.stays), "the client does not reach its member")
	}
	w.settle()
	for _, token := range w.issued {
		if token.stay < w.current().stay {
			w.token = token
			w.reload()
			w.present()
		}
	}
	w.settle()
}
