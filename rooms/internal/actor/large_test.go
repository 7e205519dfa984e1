package actor

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/record"
	"github.com/limpet-games/limpet/wire"
)

// stadium is a room of many, behind two gateways.
type stadium struct {
	*Room
	now   time.Time
	ports []*nullPort
	n     int
}

// host is the handler of a stadium.
type host struct {
	still
	state struct{ N int }
}

func (h *host) State() any { return &h.state }

func openStadium(t testing.TB, n int, change func(*rooms.Kind)) *stadium {
	t.Helper()
	kind := rooms.Kind{Name: "k", New: func() rooms.Handler { return &host{} }, Routes: playRoutes, MaxMembers: 100_000}
	if change != nil {
		change(&kind)
	}
	kind.Durability = cmp.Or(kind.Durability, rooms.Checkpoint(time.Second))
	kind, err := kind.Checked()
	if err != nil {
		t.Fatal(err)
	}
	r, err := New(Config{Kind: &kind, Room: "k/x", Epoch: 5, Incarnation: 3}, start)
	if err != nil {
		t.Fatal(err)
	}
	return &stadium{Room: r, now: start, ports: []*nullPort{{handle: 1}, {handle: 2}}, n: n}
}

func (st *stadium) attach(i int, why peer.Why, gen wire.Generation, at wire.Position) {
	st.attachTo(st.ports[i%2], i, why, gen, at)
}

func (st *stadium) attachTo(p *nullPort, i int, why peer.Why, gen wire.Generation, at wire.Position) {
	a := peer.Attach{Member: wire.MemberID(1<<52 + i), Generation: gen, Why: why, At: at, User: fmt.Sprint("user-", i)}
	a.Instance = wire.Instance{1, 2, 3, 4, byte(i), byte(i >> 8), 7, 8, 9, 10, 11, byte(i >> 3), 13, 14, 15, 16}
	if why != peer.WhyJoin {
		a.Incarnation = 3
	}
	st.Attach(st.now, p, a)
}

func (st *stadium) joinAll() {
	for i := range st.n {
		st.attach(i, peer.WhyJoin, 1, wire.Position{})
	}
}

// fullCrowd is how many members the tests below have: enough for what is done for each to be seen.
const fullCrowd = 5000

// What members missed goes over a link once for all who come back together. A copy for each would overflow it.
func TestManyComeBackTogether(t *testing.T) {
	st := openStadium(t, fullCrowd, nil)
	st.joinAll()
	st.API().All().Send(make([]byte, 256))
	at := wire.Position{Epoch: 5, Seq: st.env.Seq}
	st.PortDown(st.now, st.ports[0])
	const missed = 40
	for range missed {
		st.API().All().Send(make([]byte, 256))
	}
	*st.ports[1] = nullPort{handle: 2}
	for i := 0; i < st.n; i += 2 {
		st.attachTo(st.ports[1], i, peer.WhyResume, 1, at)
	}
	st.Flush(st.now)
	back := st.n / 2
	if got := st.ports[1]; got.frames < back+missed || got.frames > back+missed+10 || got.bytes > back*missed*300/10 {
		t.Errorf("%d frames of %d bytes for %d members that missed %d messages", got.frames, got.bytes, back, missed)
	}
}

// A tick, a checkpoint and the acks of a large room allocate no more than those of a small one, and each message goes to
// each gateway once.
func TestLargeRoomsWorkNoMoreThanTheyMust(t *testing.T) {
	st := openStadium(t, fullCrowd, nil)
	st.joinAll()
	payload := make([]byte, 256)
	*st.ports[0], *st.ports[1] = nullPort{handle: 1}, nullPort{handle: 2}
	st.API().All().Latest(1, payload)
	if n := st.ports[0].frames + st.ports[1].frames; n != 2 {
		t.Errorf("a message to all went out %d times to 2 gateways", n)
	}
	if underRace {
		return // pools forget at random there
	}
	second := func() {
		st.now = st.now.Add(time.Second)
		st.API().All().Send(payload)
		c, err := st.Encoder().EncodeFor(func([]byte, record.Mark) error { return nil })
		if err != nil {
			t.Fatal(err)
		}
		st.Saved(st.now, c)
		st.Flush(st.now)
	}
	for range 300 {
		second() // until buffers have grown
	}
	if n := testing.AllocsPerRun(20, second); n > 10 {
		t.Errorf("a second of a room with %d members allocates %v times", st.n, n)
	}
}

// Members that are removed together wait for the store together, and are told in the order in which they went.
func TestAllKicked(t *testing.T) {
	st := openStadium(t, fullCrowd, nil)
	st.joinAll()
	for m := range st.API().Members {
		st.API().Kick(m, "over")
	}
	if n := st.members.Out.Held(); n != st.n {
		t.Fatalf("%d members wait to be told", n)
	}
	st.ports[0].frames = 0
	_, c, err := st.Encoder().Encode()
	if err != nil {
		t.Fatal(err)
	}
	st.Saved(st.now, c)
	if st.ports[0].frames != st.n/2 || st.members.Out.Held() > 0 {
		t.Errorf("%d of %d were told, %d still wait", st.ports[0].frames, st.n/2, st.members.Out.Held())
	}
}

func BenchmarkStadium(b *testing.B) {
	for _, n := range []int{1000, 10_000} {
		b.Run(fmt.Sprintf("joins/members=%d", n), func(b *testing.B) {
			for b.Loop() {
				h := openStadium(b, n, nil)
				h.joinAll()
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*n), "ns/member")
		})
		b.Run(fmt.Sprintf("checkpoint/members=%d", n), func(b *testing.B) {
			h := openStadium(b, n, nil)
			h.joinAll()
			b.ReportAllocs()
			size := 0
			for b.Loop() {
				c, err := h.Encoder().EncodeFor(func(body []byte, _ record.Mark) error { size = len(body); return nil })
				if err != nil {
					b.Fatal(err)
				}
				h.Saved(h.now, c)
			}
			b.ReportMetric(float64(size), "bytes")
		})
		b.Run(fmt.Sprintf("gateway-lost/members=%d", n), func(b *testing.B) {
			h := openStadium(b, n, nil)
			h.joinAll()
			gen := wire.Generation(1)
			for b.Loop() {
				at := wire.Position{Epoch: 5, Seq: h.env.Seq}
				h.PortDown(h.now, h.ports[0])
				for range 20 {
					h.API().All().Send(make([]byte, 256))
				}
				for i := 0; i < n; i += 2 {
					h.attach(i, peer.WhyResume, gen, at)
				}
				gen++
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*n/2), "ns/member")
		})
		b.Run(fmt.Sprintf("kick-all/members=%d", n), func(b *testing.B) {
			for b.Loop() {
				b.StopTimer()
				h := openStadium(b, n, nil)
				h.joinAll()
				b.StartTimer()
				for m := range h.API().Members {
					h.API().Kick(m, "over")
				}
				_, c, _ := h.Encoder().Encode()
				h.Saved(h.now, c)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*n), "ns/member")
		})
		b.Run(fmt.Sprintf("counts/members=%d", n), func(b *testing.B) {
			h := openStadium(b, n, nil)
			h.joinAll()
			for b.Loop() {
				h.API().All().Send(nil)
				h.now = h.now.Add(time.Second)
				h.Flush(h.now)
			}
		})
		b.Run(fmt.Sprintf("seats/members=%d", n), func(b *testing.B) {
			for b.Loop() {
				h := openStadium(b, n, nil)
				for i := range n {
					h.Attach(h.now, h.ports[i%2], peer.Attach{Member: wire.MemberID(i + 1), Generation: 1, Why: peer.WhyJoin,
						Claims: fmt.Appendf(nil, `{"limpet":{"seat":"s%d"}}`, i)})
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*n), "ns/member")
		})
	}
}

func TestMailboxHoldsAnInputOfEach(t *testing.T) {
	for members, want := range map[int]int{0: 4096, 4096: 4096, 10_000: 10_000} {
		k, err := rooms.Kind{Name: "k", New: func() rooms.Handler { return &still{} }, Routes: playRoutes, MaxMembers: members}.Checked()
		if err != nil || k.Mailbox != want {
			t.Errorf("%d members: a mailbox of %d, want %d; %v", members, k.Mailbox, want, err)
		}
	}
}
