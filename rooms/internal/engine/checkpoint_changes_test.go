package engine

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/rooms/internal/save"
	"github.com/limpet-games/limpet/rooms/internal/save/envelope"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/test/support/memstore"
	"github.com/limpet-games/limpet/wire"
)

const one wire.RoomID = "tally/one"

// saver is a host with one room, whose player waits until each move is durable.
type saver struct {
	*testing.T
	*node
	mem    *memStore
	player *player
	made   int
	wholes map[uint64]bool // the save counts of the checkpoints that the store has had
}

// inSaver runs f once the room's first move is stored. change may be nil.
func inSaver(t *testing.T, k rooms.Kind, change func(*Config), f func(s *saver)) {
	synctest.Test(t, func(t *testing.T) {
		s := &saver{T: t, mem: newMemStore(), wholes: map[uint64]bool{}}
		v := newView(s.mem)
		cfg := testConfig(v, "a#1", []rooms.Kind{k})
		if change != nil {
			change(&cfg)
		}
		s.node = startWith(t, v, cfg)
		_, s.player, _ = joined(t, s.node, one)
		s.play(1, 6*time.Second)
		clear(s.wholes)
		f(s)
	})
}

func largeKind() rooms.Kind {
	k, _ := paddedKind(10_000, 10_000)
	return k
}

// play makes n moves, each followed by a pause.
func (s *saver) play(n int, pause time.Duration) {
	s.Helper()
	for range n {
		s.send(fmt.Sprint("move ", s.made+1))
		time.Sleep(pause)
	}
}

func (s *saver) send(input string) {
	s.Helper()
	before := s.mem.saved(one).Seq
	s.made++
	s.player.input(wire.Input(s.made), input)
	s.player.waitAck(s.T, wire.Input(s.made), wire.Input(s.made))
	if seq := s.mem.saved(one).Seq; seq != before {
		s.wholes[seq] = true
	}
}

func (s *saver) load() snapshot.LoadResult {
	r := s.mem.saved(one)
	return snapshot.LoadResult{Claim: r.Claim, Data: r.Data, Journal: r.Journal}
}

// wantStored checks that the store has the given number of moves.
func (s *saver) wantStored(moves int) {
	s.Helper()
	look := inspect(s.T, s.load())
	if got := look.State().(map[string]any)["Got"].([]any); len(got) != moves {
		s.Errorf("the store has %d moves, want %d", len(got), moves)
	}
}

func (s *saver) journalBytes() (n int) {
	for _, e := range s.mem.saved(one).Journal.Entries {
		n += len(e)
	}
	return n
}

// takeOver ends the host as in a crash, and starts the room on another.
func (s *saver) takeOver(k rooms.Kind) *node {
	s.store.fail(errDown)
	s.stop()
	s.endLease()
	next := start(s.T, s.mem, "b#1", k)
	activate(s.T, next.Host, one, wire.ModeJoin, 0)
	return next
}

func TestLargeRoomSavesItsChangesUntilTheyOutgrowIt(t *testing.T) {
	inSaver(t, largeKind(), nil, func(s *saver) {
		for range 200 {
			s.play(1, 0)
			s.wantStored(s.made)
			if n, whole := s.journalBytes(), len(s.mem.saved(one).Data); n > whole+300 {
				s.Fatalf("%d bytes of changes follow a checkpoint of %d", n, whole)
			}
		}
		if n := len(s.wholes); n < 1 || n > 3 {
			s.Errorf("%d of 200 saves are whole, want 1 to 3", n)
		}
		if s.stop(); s.journalBytes() > 0 {
			s.Error("the unloaded room has deltas")
		}
		s.wantStored(s.made)
	})
}

func TestWhichSavesAreWhole(t *testing.T) {
	for name, c := range map[string]struct {
		kind   rooms.Kind
		change func(*Config)
		wholes int
	}{
		"large":        {largeKind(), nil, 0},
		"small":        {tallyKind(), nil, 10},
		"at the limit": {largeKind(), func(c *Config) { c.CheckpointBytes = 10_200 }, 10},
	} {
		t.Run(name, func(t *testing.T) {
			inSaver(t, c.kind, c.change, func(s *saver) {
				if s.play(10, 0); len(s.wholes) != c.wholes {
					s.Errorf("%d of 10 saves are whole, want %d", len(s.wholes), c.wholes)
				}
			})
		})
	}
}

func TestIdleRoomReplacesItsChangesWithACheckpointOnce(t *testing.T) {
	for _, k := range []rooms.Kind{largeKind(), journaled(tallyKind())} {
		inSaver(t, k, nil, func(s *saver) {
			if s.play(2, save.MaxBaseAge/3); s.journalBytes() == 0 {
				s.Fatal("the room has not saved its changes alone")
			}
			time.Sleep(save.MaxBaseAge / 3)
			seq := s.mem.saved(one).Seq
			if s.wantStored(s.made); s.journalBytes() > 0 {
				s.Error("the changes still follow an old checkpoint")
			}
			if time.Sleep(3 * save.MaxBaseAge); s.mem.saved(one).Seq != seq {
				s.Error("the idle room is saved again")
			}
		})
	}
}

func TestLargeChangeIsSavedWhole(t *testing.T) {
	inSaver(t, largeKind(), func(c *Config) { c.CheckpointBytes = snapshot.HostMaxBytes }, func(s *saver) {
		s.mem.SetMaxBytes(snapshot.HostMaxBytes)
		s.play(2, 0)
		if s.send("grow"); s.journalBytes() > 0 {
			s.Errorf("a change of 2 MiB is a delta of %d bytes", s.journalBytes())
		}
		if s.play(2, 0); len(s.wholes) != 1 {
			s.Errorf("%d saves are whole, want only the large change", len(s.wholes))
		}
		s.wantStored(s.made)
	})
}

// restoredTally is a tally that reports the age of the state from which it was restored.
type restoredTally struct {
	*tally
	age *time.Duration
}

func (a restoredTally) Start(_ rooms.Room, s rooms.Start) { *a.age = s.Age }

func TestCrashedRoomHasItsChangesAndTheirAge(t *testing.T) {
	var age time.Duration
	k := largeKind()
	newTally := k.New
	k.New = func() rooms.Handler { return restoredTally{newTally().(*tally), &age} }
	inSaver(t, k, nil, func(s *saver) {
		s.play(5, 20*time.Second)
		if len(s.wholes) > 0 {
			s.Fatal("the room has not saved deltas")
		}
		s.takeOver(k).stop()
		s.wantStored(s.made)
		if age < 20*time.Second || age > 25*time.Second {
			s.Errorf("the state is %v old, want a little over 20 s", age)
		}
	})
}

func TestExportOfAStoredRoomHasItsChanges(t *testing.T) {
	k := largeKind()
	inSaver(t, k, nil, func(s *saver) {
		s.play(3, time.Minute)
		var exported api.Exported
		doc, err := (&copies.Reader{}).Read(&k, s.load(), &exported, copies.AsDocument())
		if err != nil || !bytes.Contains(fmt.Append(nil, doc), []byte("move 4")) {
			s.Errorf("the export lacks the last move: %v", err)
		}
		if age := time.Since(exported.Saved); age > time.Minute+time.Second {
			s.Errorf("the room was saved %v ago, want a minute", age)
		}
	})
}

// A host of 0.12.0 knows only the results of journals.
func TestDeltasAreResults(t *testing.T) {
	inSaver(t, largeKind(), nil, func(s *saver) {
		s.play(3, 0)
		l := s.load()
		base, err := envelope.Open("tally", l.Data, snapshot.Journal{})
		body, _, rest := journal.Fold(base.Body, 0, l.Journal.Entries)
		if err != nil || len(rest) > 0 || !bytes.Contains(body, []byte("move 4")) || bytes.Contains(base.Body, []byte("move 4")) {
			s.Errorf("%d entries are no results, or lack the last move: %v", len(rest), err)
		}
	})
}

func TestCorruptDeltaIsSetAsideWithLaterOnes(t *testing.T) {
	k := largeKind()
	inSaver(t, k, nil, func(s *saver) {
		s.play(6, 0)
		s.mem.Edit(one, func(r *memstore.Room) {
			r.Journal.Entries[3] = bytes.Replace(r.Journal.Entries[3], []byte("move 5"), []byte("mole 5"), 1)
		})
		s.store.fail(errDown)
		s.stop()
		s.endLease()
		next := start(s.T, s.mem, "b#1", k)
		giveUp(s.T, next, one)
		activate(s.T, next.Host, one, wire.ModeJoin, 0)
		next.stop()
		s.wantStored(4)
	})
}

// The store's heartbeats survive, so only the writes themselves can reveal the loss.
func TestChangesDoNotFollowALostWrite(t *testing.T) {
	for _, lost := range []string{"delta", "checkpoint"} {
		t.Run(lost, func(t *testing.T) {
			inSaver(t, largeKind(), nil, func(s *saver) {
				s.play(1, 0)
				back := s.mem.image()
				if lost == "checkpoint" {
					s.send(strings.Repeat("large", 1500)) // too large for a delta
				} else {
					s.play(1, 0)
				}
				back()
				s.play(1, 0)
				s.wantStored(s.made)
			})
		})
	}
}

func TestIdleRoomRepeatsItsChangesIfARollbackCanGoUnnoticed(t *testing.T) {
	for _, k := range []rooms.Kind{largeKind(), journaled(tallyKind())} {
		inSaver(t, k, func(c *Config) { c.Store.(*view).memStore.HideServer() }, func(s *saver) {
			s.play(1, 10*time.Second)
			back := s.mem.image()
			s.play(1, 0)
			back()
			time.Sleep(10 * time.Second)
			s.wantStored(s.made)
		})
	}
}

func TestUnansweredDeltaIsAnOutage(t *testing.T) {
	inSaver(t, largeKind(), nil, func(s *saver) {
		s.store.onWrite(func() error { return snapshot.ErrFull })
		s.player.moves(2, 2)
		until(s.T, "the host reports an outage", func() bool { return s.Health.Err() != nil })
	})
}

func TestJournalIsCutByItsSize(t *testing.T) {
	inSaver(t, journaled(tallyKind()), nil, func(s *saver) {
		seqs, longest := map[uint64]bool{}, 0
		for range 90 {
			s.play(1, 3*time.Second)
			seqs[s.mem.saved(one).Seq], longest = true, max(longest, s.journalBytes())
		}
		if len(seqs) < 2 || len(seqs) > 5 || longest > 10<<10 {
			s.Errorf("%d checkpoints for 90 moves, and a journal of %d bytes; want 2 to 5, and about 8 KiB", len(seqs), longest)
		}
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if r := s.table.find(one); !r.status.changed.IsZero() {
			s.Error("the idle room is reported as unsaved")
		}
		s.takeOver(journaled(tallyKind())).stop()
		s.wantStored(s.made)
	})
}

func TestQuietJournaledRoomSavesOnlyWhenItsCheckpointExpires(t *testing.T) {
	inSaver(t, journaled(tallyKind()), nil, func(s *saver) {
		info := func() Status { return statusOf(s.table.find(one)) }
		before := info().Saves
		s.play(20, 3*time.Second)
		if i := info(); i.Saves != before || i.Unsaved != 0 {
			s.Errorf("%d saves for 20 moves, and unsaved for %v", i.Saves-before, i.Unsaved)
		}
		s.wantStored(s.made)
		time.Sleep(3 * save.MaxBaseAge)
		if n := info().Saves - before; n != 1 || s.journalBytes() > 0 {
			s.Errorf("%d saves of the idle room leave a journal of %d bytes, want one and none", n, s.journalBytes())
		}
	})
}

// canvas has an owner and a time for each pixel. The input "fill N" paints N new pixels, and any other repaints 50.
type canvas struct {
	rooms.Base
	state canvasState
}

type canvasState struct {
	Colors []byte
	Owners []uint16
	Times  []uint32
}

func (c *canvas) State() any { return &c.state }

func (c *canvas) Input(_ rooms.Room, _ rooms.Member, data []byte) error {
	c.state.paint(string(data))
	return nil
}

func (s *canvasState) paint(input string) {
	var seed [32]byte
	copy(seed[:], input)
	r := rand.New(rand.NewChaCha8(seed))
	set := func(i int) {
		s.Colors[i], s.Owners[i], s.Times[i] = byte(r.IntN(32)), uint16(r.IntN(5000)), uint32(r.IntN(86400))
	}
	if size, ok := strings.CutPrefix(input, "fill "); ok {
		pixels, _ := strconv.Atoi(size)
		*s = canvasState{make([]byte, pixels), make([]uint16, pixels), make([]uint32, pixels)}
		for i := range pixels {
			set(i)
		}
	}
	for range 50 {
		set(r.IntN(len(s.Colors)))
	}
}

func TestFullCanvasSurvivesACrashAndAMigration(t *testing.T) {
	pixels := 1000 * 1000
	if testing.Short() {
		pixels = 250 * 250
	}
	synctest.Test(t, func(t *testing.T) {
		var last *canvas
		k := rooms.Kind{Name: "canvas", New: func() rooms.Handler { last = new(canvas); return last }, Routes: []rooms.Route{rooms.OnInput((*canvas).Input)}, Durability: rooms.Checkpoint(time.Second)}
		const room wire.RoomID = "canvas/one"
		mem := newMemStore()
		var want canvasState
		paint := func(h *linked, member wire.MemberID, inputs ...string) {
			activate(t, h.Host, room, wire.ModeJoinOrCreate, 0)
			l := newPipe(h.Host)
			p := newPlayer(l, l.ear, room, 7, member)
			p.attach(t, peer.WhyJoin, wire.Attach{})
			for i, input := range inputs {
				want.paint(input)
				p.input(wire.Input(i+1), input)
				p.waitAck(t, wire.Input(i+1), wire.Input(i+1))
			}
			stored := mem.saved(room)
			if n := len(slices.Concat(stored.Journal.Entries...)); len(stored.Data) < 5*pixels || n == 0 || n > len(inputs)<<12 {
				t.Errorf("%d bytes of changes follow a checkpoint of %d, want at most 4 KiB a second", n, len(stored.Data))
			}
		}
		mem.SetMaxBytes(snapshot.HostMaxBytes)
		start := func(name directory.NodeID) *linked {
			return startLinkedWith(t, mem, name, func(c *Config) { c.CheckpointBytes = snapshot.HostMaxBytes }, k)
		}
		a, b, c := start("a#1"), start("b#1"), start("c#1")
		paint(a, 100, "fill "+strconv.Itoa(pixels), "1", "2", "3")
		a.crash()
		a.endLease()
		paint(b, 101, "4", "5", "6")
		if _, err := b.Move(t.Context(), room, "c#1", c.addr, 0); err != nil {
			t.Fatal(err)
		}
		c.stop()
		if got := last.state; !slices.Equal(got.Colors, want.Colors) || !slices.Equal(got.Owners, want.Owners) || !slices.Equal(got.Times, want.Times) {
			t.Error("the canvas differs")
		}
	})
}

func inspect(t *testing.T, l snapshot.LoadResult) actor.CheckpointSummary {
	t.Helper()
	c, err := envelope.Open(l.Claim.Room.Kind(), l.Data, l.Journal)
	if err != nil {
		t.Fatal(err)
	}
	look, err := actor.InspectCheckpoint(c.Body, c.Journal.Entries...)
	if err != nil {
		t.Fatal(err)
	}
	return look
}
