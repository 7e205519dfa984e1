// Package parttest gives the test of a part the foundation of a room, without a room.
package parttest

import (
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// Start is the room time at which a Bed begins.
var Start = time.Unix(5000, 0)

// Bed has what a room gives its parts. Its handler must not use the rooms.Room that it gets.
type Bed struct {
	Env     *env.Env
	Members *member.Roster
	Calls   *call.Caller
	Port    *Port
}

// New returns the bed of a new room of kind k, whose handler is h. The kind has checkpoints unless it says otherwise.
func New(t testing.TB, k rooms.Kind, h rooms.Handler) *Bed {
	t.Helper()
	k.Name, k.New = "k", func() rooms.Handler { return h }
	if k.Durability == (rooms.Durability{}) {
		k.Durability = rooms.Checkpoint(time.Second)
	}
	k, err := k.Checked()
	if err != nil {
		t.Fatal(err)
	}
	e := &env.Env{
		Kind: &k, Room: "k/x", Incarnation: 1, Epoch: 1, Log: slog.New(slog.DiscardHandler),
		Commit: commit.New(k.Durability.Interval() > 0, 0), Source: game.NewSource(1), Journal: new(journal.Writer),
	}
	e.Rand, e.Clock.Now = rand.New(e.Source), Start
	e.Clock.Set(Start, Start)
	e.Commit.SetJournaling(k.Durability.Journaled())
	e.Succeed(e.Epoch)
	b := &Bed{Env: e, Members: new(member.Roster), Port: new(Port)}
	b.Members.Open(e, nil)
	b.Calls = new(call.New(e, b.Members, call.Config{Room: struct{ rooms.Room }{}}))
	if err := b.Calls.Game.Make(&k); err != nil {
		t.Fatal(err)
	}
	e.Ticks.On = b.Calls.Game.Ticker != nil
	e.Ticks.Open(Start, e.Room, k.TickRate)
	return b
}

// Pass lets time pass.
func (b *Bed) Pass(d time.Duration) {
	b.Env.Clock.Pass(b.Env.Clock.Wall.Add(d))
	b.Env.Clock.CatchUp()
}

// Join adds a member that is connected through b.Port.
func (b *Bed) Join(id wire.MemberID, user string) *member.Member {
	m := b.Members.New(id, member.NewIdentity(user, nil, ""))
	b.Members.Add(m)
	m.Bind(b.Port)
	return m
}

// Store makes all changes so far durable.
func (b *Bed) Store() {
	p := b.Env.Commit.Mark()
	b.Env.Commit.Encoded()
	b.Env.Commit.Saved(p)
}

// Copy saves one part, encodes and decodes its checkpoint, and restores another part from that.
func Copy(t testing.TB, from, to part.Part) {
	t.Helper()
	b := &checkpoint.Body{Format: checkpoint.BaseFormat}
	from.Save(b)
	b, err := checkpoint.Decode(checkpoint.MustEncode(b))
	if err == nil {
		err = to.Restore(b)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// Port is a stream.Port that keeps the client frames that it is sent.
type Port struct{ frames [][]byte }

// Handle implements stream.Port.
func (*Port) Handle() wire.Handle { return 1 }

// Send implements stream.Port.
func (p *Port) Send(_ peer.Kind, _, frame []byte) { p.frames = append(p.frames, slices.Clone(frame)) }

// SendAhead implements stream.Port.
func (p *Port) SendAhead(kind peer.Kind, head, frame []byte) { p.Send(kind, head, frame) }

// Take returns the frames since the last call. That of a message to the gateway itself is empty.
func (p *Port) Take() (frames [][]byte) {
	frames, p.frames = p.frames, nil
	return frames
}
