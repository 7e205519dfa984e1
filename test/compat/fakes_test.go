package compat

import (
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// A room of a game's own tests, with members of its own.
type fakeRoom struct {
	now     time.Time
	members []*fakeMember
	labels  map[string]string
	timers  map[string]time.Duration
	locked  bool
	closed  string
}

type fakeMember struct {
	fakeAudience
	id   rooms.MemberID
	user string
}

type fakeAudience struct{ heard *[]string }

var (
	_ rooms.Room     = (*fakeRoom)(nil)
	_ rooms.Member   = (*fakeMember)(nil)
	_ rooms.Audience = fakeAudience{}
)

func (a fakeAudience) Send(p []byte)             { *a.heard = append(*a.heard, string(p)) }
func (a fakeAudience) Latest(_ uint32, p []byte) { a.Send(p) }
func (a fakeAudience) Ephemeral(p []byte)        { a.Send(p) }

func (m *fakeMember) ID() rooms.MemberID { return m.id }
func (m *fakeMember) User() string       { return m.user }
func (m *fakeMember) Claims() []byte     { return nil }
func (m *fakeMember) Seat() string       { return "" }
func (m *fakeMember) Connected() bool    { return true }

func (r *fakeRoom) Kind() string      { return "auction" }
func (r *fakeRoom) Name() string      { return "monday" }
func (r *fakeRoom) Now() time.Time    { return r.now }
func (r *fakeRoom) Rand() *rand.Rand  { return rand.New(rand.NewPCG(1, 2)) }
func (r *fakeRoom) Log() *slog.Logger { return slog.New(slog.NewTextHandler(io.Discard, nil)) }

func (r *fakeRoom) Members(yield func(rooms.Member) bool) {
	for _, m := range r.members {
		if !yield(m) {
			return
		}
	}
}

func (r *fakeRoom) Member(id rooms.MemberID) rooms.Member {
	for m := range r.Members {
		if m.ID() == id {
			return m
		}
	}
	return nil
}

func (r *fakeRoom) Len() int                              { return len(r.members) }
func (r *fakeRoom) All() rooms.Audience                   { return r.members[0].fakeAudience }
func (r *fakeRoom) AllBut(rooms.Member) rooms.Audience    { return r.All() }
func (r *fakeRoom) Only(...rooms.Member) rooms.Audience   { return r.All() }
func (r *fakeRoom) SetTimer(name string, d time.Duration) { r.timers[name] = d }
func (r *fakeRoom) StopTimer(name string)                 { delete(r.timers, name) }
func (r *fakeRoom) Durable(f func())                      { f() }
func (r *fakeRoom) Labels() map[string]string             { return maps.Clone(r.labels) }
func (r *fakeRoom) SetLabels(labels map[string]string)    { r.labels = labels }
func (r *fakeRoom) SetLocked(locked bool)                 { r.locked = locked }
func (r *fakeRoom) SetPrivate(bool)                       {}
func (r *fakeRoom) Kick(m rooms.Member, reason string)    { m.Send([]byte(reason)) }
func (r *fakeRoom) Close(reason string)                   { r.closed = reason }

// A game that is tested with fakes of what it is given.
func TestAuctionWithFakes(t *testing.T) {
	var heard []string
	ann := &fakeMember{fakeAudience{&heard}, 1, "ann"}
	r := &fakeRoom{members: []*fakeMember{ann}, timers: map[string]time.Duration{}}
	a := auctions().New().(*auction)
	a.Start(r, rooms.Start{Why: rooms.Created})
	if err := a.Join(r, ann, nil); err != nil || r.labels["lot"] != "1" {
		t.Errorf("%v, %v", err, r.labels)
	}
	a.Input(r, ann, []byte("12"))
	a.Tick(r, time.Second)
	if r.timers["hammer"] != round {
		t.Errorf("timers %v", r.timers)
	}
	a.Timer(r, "hammer")
	a.Timer(r, "hammer")
	want := []string{"ann came", "bid stands", "lot 1: 12", "sold to ann"}
	if !slices.Equal(heard, want) || r.closed != "all is sold" {
		t.Errorf("heard %q, closed %q", heard, r.closed)
	}
}
