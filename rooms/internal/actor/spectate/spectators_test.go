package spectate

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/wire"
)

// arena is a room with a delay of one minute, and its only port. It notes the frames for spectators.
type arena struct {
	*Feed
	now               time.Time
	closed, replaying bool
	got               []string
}

func newArena() *arena {
	a := &arena{now: time.Unix(5000, 0)}
	k := &rooms.Kind{MaxSpectators: 1, SpectatorDelay: time.Minute, ShareRate: 20, ResumeMessages: 16, ResumeBytes: 1024}
	a.Feed = New(a, k, &stream.Writer{Epoch: 5}, false)
	a.connect(peer.WhyJoin)
	a.got = nil
	return a
}

func (a *arena) Wall() time.Time                     { return a.now }
func (a *arena) Log() *slog.Logger                   { return slog.New(slog.DiscardHandler) }
func (a *arena) Replaying() bool                     { return a.replaying }
func (a *arena) AwaitsSequel() bool                  { return false }
func (a *arena) Closed() bool                        { return a.closed }
func (a *arena) Announced() (string, bool)           { return "over", a.closed }
func (a *arena) Describe(at wire.Attach) wire.Attach { return at }
func (a *arena) Handle() wire.Handle                 { return 1 }
func (a *arena) SendAhead(peer.Kind, []byte, []byte) {}

func (a *arena) Send(kind peer.Kind, head, tail []byte) {
	switch kind {
	case peer.KindAttached:
		_, at, _ := peer.DecodeAttached(head)
		a.got = append(a.got, []string{"joined", "resumed", "gap", "rewound"}[at.How])
	case peer.KindLeft:
		_, _, text, _ := peer.DecodeLeft(head)
		a.got = append(a.got, "left:"+text)
	default:
		m, _ := wire.DecodeMessage(tail)
		a.got = append(a.got, fmt.Sprintf("%d:%.8s", m.Seq, m.Payload))
	}
}

func (a *arena) connect(why peer.Why) {
	a.Attach(a, peer.Attach{Member: peer.SpectatorBit | 9, Generation: 1, Why: why, At: wire.Position{Epoch: 5}})
}

func (a *arena) say(text string) {
	a.AddMessage(wire.TypeMessage, 0, []byte(text), "")
	a.Play(false)
}

// want checks what spectators get within d.
func (a *arena) want(t *testing.T, d time.Duration, want string) {
	t.Helper()
	a.now = a.now.Add(d)
	if a.Play(false); strings.Join(a.got, " ") != want {
		t.Errorf("got %q, want %q", a.got, want)
	}
	a.got = nil
}

func TestMessagesAndTheCloseWaitForTheDelay(t *testing.T) {
	a := newArena()
	a.say("goal")
	a.want(t, time.Second, "")
	a.Close()
	a.closed = true
	a.want(t, time.Minute-time.Second-1, "")
	if a.want(t, 1, "1:goal"); !a.Lingers() || a.Next() != a.now.Add(time.Second) {
		t.Errorf("lingers: %t, until %s", a.Lingers(), a.Next())
	}
	if a.want(t, time.Second, "left:over"); a.Lingers() || a.Len() != 0 {
		t.Errorf("lingers: %t, with %d spectators", a.Lingers(), a.Len())
	}
}

func TestReplayIsNotRecorded(t *testing.T) {
	a := newArena()
	a.replaying = true
	a.say("again")
	a.want(t, time.Hour, "")
}

func TestResumeGetsMissedMessages(t *testing.T) {
	a := newArena()
	a.say("goal")
	if a.HasSeat(peer.SpectatorBit | 1) {
		t.Error("a full room has a seat")
	}
	a.Disconnect(a, nil)
	a.want(t, time.Minute, "")
	a.connect(peer.WhyResume)
	a.want(t, 0, "resumed 1:goal")
}

func TestFullFeedLeavesAGap(t *testing.T) {
	a, large := newArena(), make([]byte, wire.MaxPayload)
	for range maxFeedBytes/len(large) + 10 {
		a.AddMessage(wire.TypeEphemeral, 0, large, "")
		a.Play(false)
	}
	if a.rec.bytes > maxFeedBytes || !a.rec.lost {
		t.Fatalf("the feed has %d bytes, lost: %t", a.rec.bytes, a.rec.lost)
	}
	a.Disconnect(a, nil)
	a.want(t, time.Minute, "")
	a.connect(peer.WhyResume)
	a.say("again")
	if a.want(t, time.Minute, "resumed gap 2:again"); a.rec.bytes != 0 {
		t.Errorf("an empty feed counts %d bytes", a.rec.bytes)
	}
}
