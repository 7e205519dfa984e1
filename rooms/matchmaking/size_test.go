package matchmaking_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/matchmaking"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// nullPort is a gateway that discards what it receives.
type nullPort struct{}

func (nullPort) Send(peer.Kind, []byte, []byte)      {}
func (nullPort) SendAhead(peer.Kind, []byte, []byte) {}
func (nullPort) Handle() wire.Handle                 { return 1 }

// fullCheckpoint returns the size of a full queue's checkpoint. The players have
// random IDs of 32 characters, a name as a claim, and parties of two.
func fullCheckpoint(t *testing.T, maxMembers int) int {
	kind := matchmaking.Kind(matchmaking.Config{Name: "ranked", Match: "arena", TeamSize: 5,
		Ticket: func(context.Context, rooms.Applicant) (matchmaking.Ticket, error) { return matchmaking.Ticket{}, nil }})
	if maxMembers > 0 {
		kind.MaxMembers = maxMembers
	}
	kind, err := kind.Checked()
	if err != nil {
		t.Fatal(err)
	}
	now, source := time.Unix(1e9, 0), rand.NewChaCha8([32]byte{})
	rng := rand.New(source)
	id := func() string { return fmt.Sprintf("%016x%016x", rng.Uint64(), rng.Uint64()) }
	r, err := actor.New(actor.Config{Kind: &kind, Room: "ranked/eu", Incarnation: 1, Epoch: 1}, now)
	if err != nil {
		t.Fatal(err)
	}
	var party string
	for i := range kind.MaxMembers {
		if i%2 == 0 {
			party = id()
		}
		now = now.Add(time.Duration(rng.Int64N(int64(10 * time.Millisecond))))
		a := peer.Attach{Handle: 1, Member: 1 + rand.N(wire.MaxMemberID), Generation: 1, Why: peer.WhyJoin, Room: "ranked/eu",
			User: id(), Claims: fmt.Appendf(nil, `{"name":"%.12s"}`, id())}
		_, _ = source.Read(a.Instance[:]) // never fails
		ticket, err := json.Marshal(matchmaking.Ticket{Rating: rng.IntN(3000), Party: party, PartySize: 2})
		if err != nil {
			t.Fatal(err)
		}
		r.Attach(now, nullPort{}, a)
		var asked application
		r.Dispatch(now, &asked)
		r.Finish(now, actor.AdmitResult{Application: asked.last, Data: ticket})
	}
	body, _, err := r.Encoder().Encode()
	if err != nil || r.Roster().Len() != kind.MaxMembers {
		t.Fatalf("%d of %d players have joined: %v", r.Roster().Len(), kind.MaxMembers, err)
	}
	data, err := snapshot.AppendEncoded(nil, snapshot.Header{Kind: "ranked", Incarnation: 1, Epoch: 1, Seq: 1}, body)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%d players: %d bytes, %d compressed", r.Roster().Len(), len(body), len(data))
	return len(data)
}

// A host of 0.12.0 saves at most 1 MiB by default.
func TestFullQueueFitsInACheckpoint(t *testing.T) {
	if n := fullCheckpoint(t, 0); n > 1<<20*3/4 {
		t.Errorf("a full queue takes %d bytes, too close to 1 MiB", n)
	}
	if n := fullCheckpoint(t, 10_000); n > 2<<20*3/4 {
		t.Errorf("10,000 players take %d bytes, too close to 2 MiB", n)
	}
}

// application keeps the last call of Admit that a room has asked for.
type application struct {
	part.Outside
	last *admit.Application
}

func (a *application) Admit(app *admit.Application) { a.last = app }
