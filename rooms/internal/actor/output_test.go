package actor

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/record"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/wire"
)

func TestAudienceIsSaidInTheShortestForm(t *testing.T) {
	st := open(t, &script{}, nil)
	st.joins(st.a, 1, 2, 3)
	st.joins(st.b, 4)
	ms := map[int]rooms.Member{}
	for m := range st.API().Members {
		ms[int(m.ID())] = m
	}
	for i, tc := range []struct {
		to   rooms.Audience
		a, b string
	}{
		{st.API().All(), "all", "all"},
		{st.API().AllBut(ms[2]), "but+2", "all"},
		{st.API().AllBut(ms[4]), "all", ""},
		{st.API().AllBut(nil), "all", "all"},
		{ms[1], "only+1", ""},
		{ms[4], "", "all"},
		{st.API().Only(ms[1]), "only+1", ""},
		{st.API().Only(ms[1], ms[1], ms[4]), "only+1", "all"},
		{st.API().Only(ms[3], ms[1]), "but+2", ""},
		{st.API().Only(ms[1], ms[2], ms[3]), "all", ""},
	} {
		tc.to.Send([]byte("x"))
		for p, want := range map[*fakePort]string{st.a: tc.a, st.b: tc.b} {
			if want != "" {
				want += fmt.Sprintf("=%d:x", i+1)
			}
			st.want(p, want)
		}
	}
	st.API().Only().Send([]byte("x"))
	st.API().All().Send([]byte("y"))
	st.want(st.b, "all=11:y")
}

func TestRemovedMembersGetNothingMore(t *testing.T) {
	st := open(t, &script{}, nil)
	st.joins(st.a, 1, 2, 3)
	one, two, three := st.API().Member(1), st.API().Member(2), st.API().Member(3)
	st.API().Kick(one, "bye")
	st.API().All().Send([]byte("a"))
	st.API().AllBut(two).Send([]byte("b"))
	st.API().Only(two, three).Send([]byte("c"))
	two.Send([]byte("d"))
	one.Send([]byte("never"))
	st.API().Only(one, two).Ephemeral([]byte("e"))
	st.want(st.a, "but+1=1:a but+1+2=2:b but+1=3:c only+2=4:d only+2=~e")
	if st.API().Member(1) != nil || st.Roster().Len() != 2 {
		t.Errorf("the kicked one is still a member")
	}
	st.saves()
	st.want(st.a, "left:1.1:kicked:bye")
	st.API().All().Send([]byte("f"))
	st.want(st.a, "all=5:f")
}

func TestDroppedMembersCount(t *testing.T) {
	st := open(t, &script{}, nil)
	st.joins(st.a, 1, 2)
	st.PortDown(st.now, st.a)
	st.called("dropped:1 dropped:2")
	st.API().All().Send([]byte("x"))
	st.API().Member(1).Send([]byte("y"))
	st.API().Member(1).Latest(1, []byte("z"))
	st.want(st.a, "")
	st.attach(st.b, 1, 1, peer.WhyReattach, wire.Position{Epoch: 5})
	st.want(st.b, "resumed:1.1@0#0(0,0)[0..0] all=1:x all=2:y")
	if n := st.members.Get(2).Count(); n != 1 {
		t.Errorf("member 2 has a count of %d, want 1", n)
	}
}

func TestOversizeIsDropped(t *testing.T) {
	st := open(t, &script{}, nil)
	st.joins(st.a, 1)
	st.API().All().Send(make([]byte, wire.MaxPayload+1))
	if st.a.took(); st.Roster().Out.Oversize() != 1 || st.env.Seq != 0 {
		t.Errorf("%d dropped, sequence %d", st.Roster().Out.Oversize(), st.env.Seq)
	}
	st.API().All().Send(make([]byte, wire.MaxPayload))
	if len(st.a.took()) == 0 {
		t.Errorf("a message at the limit was dropped")
	}
}

func TestOversizeIsReportedToItsAudience(t *testing.T) {
	big, s := make([]byte, wire.MaxPayload+1), &script{}
	st := open(t, s, nil)
	st.joins(st.a, 1)
	join := func(id wire.MemberID) { st.attach(st.a, id, 1, peer.WhyJoin, wire.Position{}) }
	check := func(where string, want ...wire.MemberID) {
		t.Helper()
		var told []wire.MemberID
		for _, got := range st.a.got {
			var id wire.MemberID
			if _, err := fmt.Sscanf(got, "tell:%d.", &id); err == nil && strings.Contains(got, "too_big") {
				told = append(told, id)
			}
		}
		if got := st.a.took(); !slices.Equal(told, want) {
			t.Errorf("%s: members %v are told, want %v: %v", where, told, want, got)
		}
	}
	s.sync = func(_ rooms.Room, m rooms.Member) { m.Send(big) }
	join(2)
	check("Sync", 2)
	s.sync, s.join = nil, func(_ rooms.Room, m rooms.Member, _ []byte) error { m.Send(big); return nil }
	join(3)
	check("Join", 3)
	s.join = nil
	join(4)
	check("the next Join")
	st.API().AllBut(st.API().Member(2)).Latest(1, big)
	check("AllBut", 1, 3, 4)
	if st.Roster().Len() != 4 {
		t.Errorf("%d members remain", st.Roster().Len())
	}
}

// A gateway looks through those that a message leaves out for each of its members, so they are few.
func TestFewAreLeftOutByName(t *testing.T) {
	st := open(t, &script{}, func(c *Config) { c.Kind.MaxMembers = 1000 })
	for id := range wire.MemberID(300) {
		st.joins(st.a, id+1)
	}
	for id := range rooms.MemberID(200) {
		st.API().Kick(st.API().Member(id+1), "out")
	}
	st.API().All().Send([]byte("x"))
	st.API().Only(slices.Collect(st.API().Members)[:80]...).Send([]byte("y"))
	st.API().AllBut(st.API().Member(300)).Send([]byte("z"))
	for i, want := range []int{100, 80, 99} {
		if got := st.a.got[i]; !strings.HasPrefix(got, "only+") || strings.Count(got, "+") != want {
			t.Errorf("message %d went to %s, want %d by name", i, got, want)
		}
	}
	st.saves()
	st.a.took()
	st.API().AllBut(st.API().Member(300)).Send([]byte("z"))
	st.want(st.a, "but+300=4:z")
}

// More than a frame can name get several.
func TestNamesOfMany(t *testing.T) {
	st := open(t, &script{}, func(c *Config) { c.Kind.MaxMembers = 100_000 })
	st.joins(st.a, 1)
	ids := make([]wire.MemberID, 2*stream.MaxListed+5)
	f := wire.Message{Type: wire.TypeLatest}
	st.members.Out.Frame = f.Append(nil)
	st.members.Out.Send(st.a, st.a.handle, peer.ToOnly, ids)
	if len(st.a.got) != 3 || strings.Count(strings.Join(st.a.got, ""), "+") != len(ids) {
		t.Errorf("%d frames name %d of %d", len(st.a.got), strings.Count(strings.Join(st.a.got, ""), "+"), len(ids))
	}
}

// nullPort takes frames and forgets them.
type nullPort struct {
	handle        wire.Handle
	frames, bytes int
}

func (p *nullPort) Handle() wire.Handle                         { return p.handle }
func (p *nullPort) SendAhead(kind peer.Kind, head, tail []byte) { p.Send(kind, head, tail) }
func (p *nullPort) Send(_ peer.Kind, head, tail []byte) {
	p.frames++
	p.bytes += len(head) + len(tail)
}

// crowd is a room with n members behind each of some gateways.
func crowd(t testing.TB, gateways, n int) (*Room, []*nullPort) {
	kind, err := rooms.Kind{Name: "k", New: func() rooms.Handler { return &still{} }, Routes: playRoutes, MaxMembers: gateways * n,
		Durability: rooms.Checkpoint(time.Second)}.Checked()
	if err != nil {
		t.Fatal(err)
	}
	r, err := New(Config{Kind: &kind, Room: "k/x", Epoch: 5}, start)
	if err != nil {
		t.Fatal(err)
	}
	var ports []*nullPort
	for g := range gateways {
		p := &nullPort{handle: wire.Handle(g)}
		ports = append(ports, p)
		for i := range n {
			r.Attach(start, p, peer.Attach{Member: wire.MemberID(g*n + i + 1), Generation: 1})
		}
		p.frames = 0
	}
	return r, ports
}

// still does nothing.
type still struct{}

func (*still) Join(rooms.Room, rooms.Member, []byte) error  { return nil }
func (*still) Input(rooms.Room, rooms.Member, []byte) error { return nil }
func (*still) Leave(rooms.Room, rooms.Member, rooms.Reason) {}

func TestHotPathsDoNotAllocate(t *testing.T) {
	r, ports := crowd(t, 2, 50)
	var one, two rooms.Member = r.API().Member(1), r.API().Member(2)
	some := r.API().Only(one, two, r.API().Member(60))
	payload := make([]byte, 256)
	now, n := start, wire.Input(0)
	w := peer.Who{Member: 1, Generation: 1}
	for name, do := range map[string]func(){
		"send to all":         func() { r.API().All().Send(payload) },
		"send to all but one": func() { r.API().AllBut(one).Send(payload) },
		"send to one":         func() { two.Send(payload) },
		"send to some":        func() { some.Send(payload) },
		"latest to all":       func() { r.API().All().Latest(1, payload) },
		"ephemeral to all":    func() { r.API().All().Ephemeral(payload) },
		"input and its ack": func() {
			now, n = now.Add(member.AckEvery), n+1
			r.Input(now, ports[0], w, n, payload)
			r.Flush(now)
		},
		"input out of order": func() { r.Input(now, ports[0], w, n+7, payload) },
		"input and a checkpoint": func() {
			n++
			r.Input(now, ports[0], w, n, payload)
			c, err := r.Encoder().EncodeFor(func([]byte, record.Mark) error { return nil })
			if err != nil {
				t.Fatal(err)
			}
			r.Saved(now, c)
			now = now.Add(member.AckEvery)
			r.Flush(now)
		},
	} {
		if underRace && strings.HasSuffix(name, "checkpoint") {
			continue // pools forget at random there
		}
		for range 3000 {
			do() // until buffers have grown
		}
		if allocs := testing.AllocsPerRun(500, do); allocs > 0 {
			t.Errorf("%s: %v allocations", name, allocs)
		}
	}
}

func TestBroadcastIsSentOncePerPort(t *testing.T) {
	r, ports := crowd(t, 3, 20)
	r.API().All().Send([]byte("x"))
	for _, p := range ports {
		if p.frames != 1 {
			t.Errorf("port %d got %d frames", p.handle, p.frames)
		}
	}
}

func BenchmarkBroadcast(b *testing.B) {
	for _, members := range []int{50, 1000} {
		b.Run(fmt.Sprintf("members=%d", members), func(b *testing.B) {
			r, _ := crowd(b, 2, members/2)
			payload := make([]byte, 256)
			b.ReportAllocs()
			for b.Loop() {
				r.API().All().Send(payload)
			}
		})
	}
}

func BenchmarkSendToEach(b *testing.B) {
	r, _ := crowd(b, 2, 25)
	payload := make([]byte, 64)
	b.ReportAllocs()
	for b.Loop() {
		for m := range r.API().Members {
			m.Latest(1, payload)
		}
	}
}

func BenchmarkInput(b *testing.B) {
	r, ports := crowd(b, 1, 50)
	payload := make([]byte, 32)
	w, n := peer.Who{Member: 1, Generation: 1}, wire.Input(0)
	b.ReportAllocs()
	for b.Loop() {
		n++
		r.Input(start, ports[0], w, n, payload)
	}
}

func BenchmarkEncode(b *testing.B) {
	r, _ := crowd(b, 2, 25)
	b.ReportAllocs()
	for b.Loop() {
		if _, _, err := r.Encoder().Encode(); err != nil {
			b.Fatal(err)
		}
	}
}
