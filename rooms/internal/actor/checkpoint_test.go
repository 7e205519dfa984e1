package actor

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/actor/task"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
	"github.com/limpet-games/limpet/wire"
)

// full is a room with something of everything in its checkpoint.
func full(t testing.TB) *stage {
	s := &script{}
	s.book.Text, s.book.Map = "text", map[string]int{"a": 1, "b": 2}
	st := open(t, s, nil)
	st.joins(st.a, 1, 2, 3, 4)
	st.input(st.a, 1, 1, 1, "x")
	st.API().All().Send([]byte("x"))
	st.API().Member(2).Send([]byte("y"))
	st.API().Kick(st.API().Member(3), "bye")
	st.Leave(st.now, st.a, peer.Who{Member: 4, Generation: 1}, 1)
	st.API().SetTimer("t", time.Hour)
	st.API().SetLabels(map[string]string{"map": "reef"})
	st.API().SetLocked(true)
	st.API().SetPrivate(true)
	st.API().Rand().Uint64()
	st.calls.Poison.Add(poison.ID{Member: 1, Instance: wire.Instance{1}, N: 9})
	return st
}

func TestCheckpointHoldsEverything(t *testing.T) {
	st := full(t)
	body := st.saves()
	s := &script{}
	s.book.Map = map[string]int{"deleted": 3}
	next := st.again(body, s, nil)
	if s.book.Text != "text" || len(s.book.Map) != 2 || s.book.Map["b"] != 2 {
		t.Errorf("state is %+v", s.book)
	}
	if a, b := st.API().Rand().Uint64(), next.API().Rand().Uint64(); a != b {
		t.Errorf("the random source went from %d to %d", a, b)
	}
	if l := next.Listing(); l.Labels["map"] != "reef" || l.Open || l.Members != 2 || !next.seating.Private() {
		t.Errorf("listing %+v", l)
	}
	for id, want := range map[wire.MemberID]uint64{1: 1, 2: 2} {
		if got := next.members.Get(id).Count(); got != want {
			t.Errorf("member %d has a count of %d, want %d", id, got, want)
		}
	}
	next.cfg.Epoch = st.cfg.Epoch
	next.env.Epoch = st.cfg.Epoch
	next.env.Source.UnmarshalBinary(st.contents().Rand)
	again, _, err := next.Encoder().Encode()
	if err != nil {
		t.Fatal(err)
	}
	if last, _, _ := st.Encoder().Encode(); !bytes.Equal(again, last) {
		t.Errorf("the second checkpoint differs from the first:\n%x\n%x", last, again)
	}
}

func TestRandomSourceGoesOn(t *testing.T) {
	st := open(t, &script{}, nil)
	want := rand.New(rand.NewPCG(1, 0x6c696d706574))
	if a, b := st.API().Rand().Uint64(), want.Uint64(); a != b {
		t.Errorf("seed 1 gives %d, want %d", a, b)
	}
	next := st.again(st.saves(), &script{}, func(c *Config) { c.Seed = 99 })
	if a, b := next.API().Rand().Uint64(), want.Uint64(); a != b {
		t.Errorf("the restored source gives %d, want %d", a, b)
	}
}

func TestDirty(t *testing.T) {
	st := open(t, &script{}, nil)
	who := peer.Who{Member: 1, Generation: 1}
	for name, do := range map[string]func(){
		"start":    func() {},
		"join":     func() { st.attach(st.a, 1, 1, peer.WhyJoin, wire.Position{}) },
		"input":    func() { st.input(st.a, 1, 1, st.members.Get(1).Applied+1, "x") },
		"skip":     func() { n := st.members.Get(1).Applied + 1; st.Skip(st.now, st.a, who, n, n) },
		"message":  func() { st.API().All().Send(nil) },
		"timer":    func() { st.API().SetTimer("t", time.Hour) },
		"no timer": func() { st.API().StopTimer("t") },
		"labels":   func() { st.API().SetLabels(map[string]string{"n": time.Now().String()}) },
	} {
		if name != "join" && name != "start" && st.members.Get(1) == nil {
			st.attach(st.a, 1, 1, peer.WhyJoin, wire.Position{})
		}
		if name == "no timer" {
			st.API().SetTimer("t", time.Hour)
		}
		if name == "timer" {
			st.API().StopTimer("t")
		}
		if name != "start" && (name != "join" || st.members.Get(1) == nil) {
			st.saves()
			if st.Dirty() {
				t.Errorf("dirty right after a checkpoint")
			}
			do()
		}
		if !st.Dirty() {
			t.Errorf("%s: not dirty", name)
		}
		if name != "start" && !st.Changed() {
			t.Errorf("%s: nothing has changed", name)
		}
	}
	st.saves()
	st.Flush(st.now.Add(time.Second))
	st.Tick(st.now.Add(time.Second))
	if st.Dirty() {
		t.Errorf("dirty after nothing")
	}
}

func TestBadCheckpoints(t *testing.T) {
	change := func(f func(s *checkpoint.Body)) []byte {
		s := full(t).contents()
		f(s)
		b, err := codec.Encoding.Marshal(s)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	for name, tc := range map[string]struct {
		body []byte
		want string
	}{
		"empty":         {[]byte{}, "EOF"},
		"garbage":       {[]byte("not CBOR at all"), "cbor"},
		"format":        {change(func(s *checkpoint.Body) { s.Format = 99 }), "format 99: this build reads 1 to "},
		"random source": {change(func(s *checkpoint.Body) { s.Rand = nil }), "invalid PCG"},
		"member twice":  {change(func(s *checkpoint.Body) { s.Members[1].ID = s.Members[0].ID }), "member 1: invalid id, or listed twice"},
		"member 0":      {change(func(s *checkpoint.Body) { s.Members[1].ID = 0 }), "member 0"},
		"instance":      {change(func(s *checkpoint.Body) { s.Members[0].Instance = []byte("short") }), "instance of 5 bytes"},
		"counter":       {change(func(s *checkpoint.Body) { s.Members[0].Applied = 1 << 60 }), "out of range"},
		"sequence":      {change(func(s *checkpoint.Body) { s.Seq = 1 << 62 }), "out of range"},
		"user":          {change(func(s *checkpoint.Body) { s.Members[0].User = strings.Repeat("x", 129) }), "name of 129 bytes"},
		"labels":        {change(func(s *checkpoint.Body) { s.Labels["x"] = strings.Repeat("x", 65) }), "at most 64 bytes"},
		"timers":        {change(func(s *checkpoint.Body) { s.Timers = make([]checkpoint.Timer, rooms.MaxTimers+1) }), "257 timers"},
		"tasks": {change(func(s *checkpoint.Body) {
			s.Tasks = &task.List{Last: 1}
			s.Tasks.Waiting = append(s.Tasks.Waiting, nil)
		}), "task's number is out of range"},
		"poison":          {change(func(s *checkpoint.Body) { s.Poison[0].Instance = nil }), "poisoned input of member 1"},
		"handler's state": {change(func(s *checkpoint.Body) { s.State = []byte{0x18, 0x2a} }), "increase StateVersion and implement Upgrade): cbor: cannot unmarshal"},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := open(t, &script{}, nil).cfg
			cfg.Saved = tc.body
			if _, err := New(cfg, start); err == nil || !strings.Contains(err.Error(), tc.want) {
				t.Errorf("error is %v, want %q in it", err, tc.want)
			}
		})
	}
}

// explosive has methods of its own that panic.
type explosive struct{ V int }

func (*explosive) MarshalBinary() ([]byte, error) { panic("boom") }
func (*explosive) UnmarshalBinary([]byte) error   { panic("boom") }

// starter does as start says when its room starts.
type starter struct {
	still
	state struct{ N int }
	start func(rooms.Room)
}

func (s *starter) State() any { return &s.state }

func (*starter) Timer(rooms.Room, string) {}

func (s *starter) Start(r rooms.Room, _ rooms.Start) {
	s.state.N++
	if s.start != nil {
		s.start(r)
	}
}

// A room that has only started is to be saved, but nothing in it has changed that
// another start would not change again.
func TestStartAloneIsNoChange(t *testing.T) {
	begun := func(saved []byte, does func(rooms.Room)) *Room {
		kind, _ := rooms.Kind{Name: "k", New: func() rooms.Handler { return &starter{start: does} }, Routes: playRoutes}.Checked()
		r, err := New(Config{Kind: &kind, Room: "k/x", Saved: saved}, start)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	r := begun(nil, nil)
	if !r.Dirty() || r.Changed() {
		t.Errorf("after the start: dirty %v, changed %v", r.Dirty(), r.Changed())
	}
	if r := begun(nil, func(r rooms.Room) { r.SetTimer("t", time.Second) }); !r.Changed() {
		t.Error("a timer that the start set is no change")
	}
	if r := begun(nil, func(r rooms.Room) { r.SetLabels(map[string]string{"a": "b"}) }); !r.Changed() {
		t.Error("labels that the start set are no change")
	}
	body, _, err := r.Encoder().Encode()
	if err != nil {
		t.Fatal(err)
	}
	if r.Dirty() || r.Changed() {
		t.Errorf("after a checkpoint: dirty %v, changed %v", r.Dirty(), r.Changed())
	}
	if r := begun(body, nil); !r.Dirty() || r.Changed() {
		t.Errorf("restored from it: dirty %v, changed %v", r.Dirty(), r.Changed())
	}
}

type bomb struct {
	still
	state explosive
}

func (b *bomb) State() any { return &b.state }

func TestPanicsOfStateAreErrors(t *testing.T) {
	kind, _ := rooms.Kind{Name: "k", New: func() rooms.Handler { return &bomb{} }, Routes: playRoutes}.Checked()
	cfg := Config{Kind: &kind, Room: "k/x"}
	r, err := New(cfg, start)
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := r.Encoder().Encode(); err == nil || !strings.Contains(err.Error(), "boom") {
		t.Errorf("encode: %v", err)
	}
	if r.Failure() != nil || !r.Dirty() {
		t.Errorf("the room did not go on")
	}
	s := r.contents()
	s.State = []byte{0x41, 0}
	if cfg.Saved, err = codec.Encoding.Marshal(s); err != nil {
		t.Fatal(err)
	}
	if _, err := New(cfg, start); err == nil || !strings.Contains(err.Error(), "boom") {
		t.Errorf("restore: %v", err)
	}
}

// Whatever the checkpoint, a room comes of it that can be saved and used, or
// an error.
func FuzzRestore(f *testing.F) {
	st := full(f)
	body, _, err := st.Encoder().Encode()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(body)
	f.Add(body[:len(body)/2])
	f.Add([]byte{0xa0})
	f.Fuzz(func(t *testing.T, body []byte) {
		s := &script{}
		kind, err := rooms.Kind{Name: "k", New: func() rooms.Handler { return s }, Routes: playRoutes, Durability: rooms.Checkpoint(time.Second)}.Checked()
		if err != nil {
			t.Fatal(err)
		}
		cfg := Config{Kind: new(kind), Room: "k/x", Incarnation: 3, Epoch: 50, Saved: append([]byte{}, body...)}
		r, err := New(cfg, start)
		if err != nil {
			return
		}
		a, _, err := r.Encoder().Encode()
		if err != nil {
			t.Fatalf("a restored room can't be saved: %v", err)
		}
		cfg.Saved, cfg.Kind.New = a, func() rooms.Handler { return &script{} }
		again, err := New(cfg, start)
		if err != nil {
			t.Fatalf("a checkpoint of a restored room does not load: %v", err)
		}
		if b, _, _ := again.Encoder().Encode(); !bytes.Equal(a, b) {
			t.Fatalf("checkpoints differ:\n%x\n%x", a, b)
		}
		p := &fakePort{handle: 1}
		for m := range r.API().Members {
			at := peer.Attach{Member: wire.MemberID(m.ID()), Generation: r.members.Get(wire.MemberID(m.ID())).Gen, Why: peer.WhyResume, Incarnation: 3}
			r.Attach(start, p, at)
		}
		r.API().All().Send([]byte("x"))
		r.Tick(start.Add(time.Hour))
		r.Flush(start.Add(time.Hour))
		if err := r.Failure(); err != nil {
			t.Fatal(err)
		}
	})
}

func (r *Room) contents() *checkpoint.Body {
	s := new(checkpoint.Body)
	link{r}.Fill(s)
	if err := codec.Decoding.Unmarshal(r.members.AppendMembers(nil), &s.Members); err != nil {
		panic(err)
	}
	return s
}
