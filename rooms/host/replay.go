package host

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/engine/tablecache"
	"github.com/limpet-games/limpet/rooms/internal/kind/gametable"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/rooms/internal/manage/deploycheck"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// step is one line of a replay.
type step struct {
	Event string    `json:"event"`
	Entry uint64    `json:"entry,omitempty"`
	At    time.Time `json:"at"`
	Tick  uint64    `json:"tick,omitempty"`
	Seq   wire.Seq  `json:"seq"` // of the last message before it

	Member  wire.MemberID   `json:"member,omitempty"`
	Members []wire.MemberID `json:"members,omitempty"`
	User    string          `json:"user,omitempty"`
	Peer    wire.RoomID     `json:"peer,omitempty"` // the other room of a message or a reply
	N       wire.Input      `json:"n,omitempty"`
	Count   uint64          `json:"count,omitempty"`
	Epoch   wire.Epoch      `json:"epoch,omitempty"`
	Data    any             `json:"data,omitempty"`
	State   any             `json:"state,omitempty"` // before it
}

// errStopReplay ends a replay that has reached --to.
var errStopReplay = errors.New("replay stopped")

// errNotServed returns the error for a kind that this program does not serve.
func errNotServed(kind string, kinds map[string]rooms.Kind) error {
	return fmt.Errorf("kind %s is not served by this program, which serves %s; select another with limpet's --roomd",
		kind, strings.Join(slices.Sorted(maps.Keys(kinds)), ", "))
}

// replay replays a room's journal from its checkpoint, and prints each event.
func replay(program string, args []string, out, errOut io.Writer, kinds map[string]rooms.Kind) int {
	var s storeFlags
	var states, ticks bool
	var before string
	to := 0
	f := flags.New(program,
		"Replays a room's journal from its checkpoint, read-only, and prints each event as a JSON line. limpet "+
			"replay --roomd PACKAGE-OR-BINARY uses another program, such as your game.")
	f.Operands("KIND/ROOM", 1, 1)
	f.Out, f.Err = out, errOut
	s.register(f)
	f.Int(&to, "to", 0, 0, min(1<<53, math.MaxInt),
		"stop at this message number, which the journal must contain; 0 replays everything")
	f.String(&before, "before", "", "ID", "replay the room's copy from before this change, as limpet data changes lists it")
	f.Bool(&states, "state", "print the handler's state before each event")
	f.Bool(&ticks, "ticks", "also print ticks")
	if status, ok := f.Parse(args); !ok {
		return status
	}
	if err := s.check(); err != nil {
		return f.Bad(err)
	}
	room, err := wire.ParseRoom(f.Args()[0])
	if err != nil {
		return f.Bad(err)
	}
	_, served := kinds[room.Kind()]
	if !served {
		return f.Bad(errNotServed(room.Kind(), kinds))
	}
	store, err := s.openStored(context.Background())
	if err != nil {
		return f.Bad(err)
	}
	defer store.Shut()
	p := replayer{out: json.NewEncoder(out), states: states, ticks: ticks, change: before, to: wire.Seq(to)}
	if err := p.run(store, kinds, room); err != nil {
		fmt.Fprintf(errOut, "%s: %v\n", program, err)
		return 1
	}
	return 0
}

type replayer struct {
	out           *json.Encoder
	states, ticks bool
	change        string // the ID of the change whose copy is replayed, or "" for the current state
	to            wire.Seq
	tables        gametable.Values
	began         bool // an entry or tick was seen
}

func (p *replayer) load(ctx context.Context, store snapshot.Store, room wire.RoomID) (snapshot.LoadResult, error) {
	if p.change == "" {
		return snapshot.LoadOne(ctx, store, room)
	}
	c, err := copies.New(copies.Config{Store: store}).Before(ctx, room, p.change)
	return c.Loaded(), err
}

func (p *replayer) run(store snapshot.Store, kinds map[string]rooms.Kind, room wire.RoomID) error {
	ctx, cancel := context.WithTimeout(context.Background(), deploycheck.StoreTimeout)
	defer cancel()
	loaded, err := p.load(ctx, store, room)
	if err == nil {
		err = loaded.Err
	}
	if err != nil {
		return fmt.Errorf("load room %s: %w", room, err)
	}
	if loaded.Closed {
		return fmt.Errorf("room %s is closed: the store no longer has its state", room)
	}
	if p.tables, err = tablecache.Read(ctx, store, kinds); err != nil {
		return err
	}
	a, err := p.replay(kinds, loaded.Claim.Room, loaded)
	if errors.Is(err, errStopReplay) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("replay room %s: %w", room, err)
	}
	if err := p.reached(room, a); err != nil {
		return err
	}
	if err := p.out.Encode(p.end(a)); err != nil {
		return err
	}
	if why := a.Recovery().Diverged(); why != "" {
		if len(p.tables) > 0 {
			why += "; a replay reads the current tables, which may have been edited since"
		}
		return fmt.Errorf("replay diverged %s", why)
	}
	return nil
}

// reached returns an error if a complete replay did not reach the requested message.
func (p *replayer) reached(room wire.RoomID, a *actor.Room) error {
	if !p.began {
		if err := p.before(a); err != nil {
			return fmt.Errorf("replay room %s: %w", room, err)
		}
	}
	if p.to > a.Sequence() && a.Recovery().Diverged() == "" {
		return fmt.Errorf("replay room %s: journal ends after message %d, --to asks for %d", room, a.Sequence(), p.to)
	}
	return nil
}

// before returns an error if the requested message precedes the checkpoint, where a replay starts.
func (p *replayer) before(r *actor.Room) error {
	if p.to > 0 && p.to < r.Sequence() {
		return fmt.Errorf("journal begins after message %d, --to asks for %d: the checkpoint is newer", r.Sequence(),
			p.to)
	}
	return nil
}

// replay replays a room, and prints its events up to the requested message.
func (p *replayer) replay(kinds map[string]rooms.Kind, room wire.RoomID, l snapshot.LoadResult) (*actor.Room, error) {
	var failed error
	a, err := copies.LoadStored(kinds, p.tables, room, l, nil, func(e journal.Entry, r *actor.Room) {
		if !p.began {
			p.began, failed = true, p.before(r)
		}
		switch {
		case failed != nil:
		case p.to > 0 && e.Seq >= p.to:
			failed = errors.Join(p.out.Encode(p.end(r)), errStopReplay)
		default:
			failed = p.show(e, r)
		}
	})
	return a, errors.Join(failed, err)
}

func (p *replayer) show(e journal.Entry, r *actor.Room) error {
	if e.Kind == journal.Tick && !p.ticks || e.Kind == journal.Reserve {
		return nil
	}
	s := step{
		Event: e.Kind.String(), Entry: e.Number, At: e.Now.UTC(), Tick: e.Tick, Seq: e.Seq,
		Member: e.Member, Members: e.Members, User: e.User, N: e.Input, Count: e.Count, Epoch: e.Epoch,
		Data: readable(e.Data),
	}
	if m := e.Message; m != nil {
		s.Peer, s.N, s.Data = m.Peer.Room, wire.Input(m.N), readable(m.Data)
	}
	if p.states {
		s.State = stateOf(r)
	}
	return p.out.Encode(s)
}

func (p *replayer) end(r *actor.Room) step {
	return step{Event: "end", At: r.API().Now().UTC(), Seq: r.Sequence(), State: stateOf(r)}
}

// readable returns bytes for JSON output: unchanged if they are valid JSON, and otherwise as a string.
func readable(b []byte) any {
	if len(b) == 0 {
		return nil
	}
	if json.Valid(b) {
		return json.RawMessage(b)
	}
	return string(b)
}

// stateOf returns the handler's state for JSON output.
func stateOf(r *actor.Room) any {
	v, err := r.Game().Plain()
	if err != nil {
		return err.Error()
	}
	return checkpoint.PlainJSON(v)
}
