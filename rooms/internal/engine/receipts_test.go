package engine

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/command"
	"github.com/limpet-games/limpet/rooms/internal/engine/receipts"
	"github.com/limpet-games/limpet/test/support/memstore"
	"github.com/limpet-games/limpet/wire"
)

// bank counts commands, and answers with the count.
type bank struct {
	state  struct{ Count int }
	shared struct{ Count int }
}

var bankRoutes = []rooms.Route{rooms.OnJoin((*bank).Join), rooms.OnInput((*bank).Input), rooms.OnCommand((*bank).Command)}

func (b *bank) State() any                                   { return &b.state }
func (b *bank) Shared() rooms.View                           { return &b.shared }
func (b *bank) Join(rooms.Room, rooms.Member, []byte) error  { return nil }
func (b *bank) Input(rooms.Room, rooms.Member, []byte) error { return nil }
func (b *bank) Leave(rooms.Room, rooms.Member, rooms.Reason) {}

func (b *bank) Command(r rooms.Room, data []byte) ([]byte, error) {
	b.state.Count++
	b.shared.Count = b.state.Count
	answer := strconv.AppendInt(nil, int64(b.state.Count), 10)
	switch string(data) {
	case "close":
		r.Close("asked for")
	case "label":
		r.SetLabels(map[string]string{"count": string(answer)})
	case "large":
		for random := rand.New(rand.NewPCG(1, uint64(b.state.Count))); len(answer) < wire.MaxPayload; {
			answer = append(answer, byte(random.Uint32()))
		}
	case "hang":
		time.Sleep(5 * time.Second)
	}
	return answer, nil
}

const bankRoom wire.RoomID = "bank/one"

var durableKinds = map[string]rooms.Durability{"checkpoint": rooms.Checkpoint(time.Second), "journal": rooms.Journal()}

// bankCluster is hosts of banks on one store, in a bubble.
type bankCluster struct {
	maxArchiveBytes int64 // 0 for the default

	t     *testing.T
	store *memstore.Store
	kind  rooms.Kind
	hosts int
}

func inBankCluster(t *testing.T, kinds map[string]rooms.Durability, test func(*testing.T, *bankCluster)) {
	for name, d := range kinds {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				test(t, &bankCluster{t: t, store: memstore.New(), kind: rooms.Kind{
					Name: "bank", New: func() rooms.Handler { return &bank{} }, Routes: bankRoutes, Durability: d, EmptyAfter: time.Hour,
				}})
			})
		})
	}
}

type bankHost struct {
	*Host
	t       *testing.T
	failing atomic.Value // the store's methods that fail, as in "Save Append", or "all"
}

// start starts a host, which takes the room over from those before it.
func (c *bankCluster) start() *bankHost {
	c.t.Helper()
	h := &bankHost{t: c.t}
	h.fail("")
	conn := c.store.Connect(func(_ context.Context, op string, do func()) error {
		time.Sleep(time.Millisecond)
		if failing := h.failing.Load().(string); failing == "all" || strings.Contains(failing, op) {
			return errDown
		}
		do()
		return nil
	})
	c.hosts++
	cfg := testConfig(conn, directory.NodeID(fmt.Sprintf("h%d#1", c.hosts)), []rooms.Kind{c.kind})
	cfg.maxArchiveBytes = c.maxArchiveBytes
	var err error
	if h.Host, err = newManaged(cfg); err != nil {
		c.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = h.admin().Run(ctx) }) // a host that was cut off can't save
	c.t.Cleanup(func() { cancel(); running.Wait() })
	time.Sleep(3 * time.Second) // leases of crashed hosts expire
	return h
}

func (h *bankHost) fail(ops string) { h.failing.Store(ops) }

func (h *bankHost) open() *bankHost {
	h.t.Helper()
	activate(h.t, h.Host, bankRoom, wire.ModeJoinOrCreate, 0)
	return h
}

func keyedCommand(key int, data string) command.Command {
	c := command.Command{Keyed: true, Data: []byte(data)}
	binary.BigEndian.PutUint64(c.ID[:], uint64(key))
	return c
}

// tell sends a command, and again while the room is busy.
func (h *bankHost) tell(key int, data string) (string, error) {
	for try := 1; ; try++ {
		answer, err := h.Commands.Send(h.t.Context(), bankRoom, keyedCommand(key, data))
		if err == nil || wire.CodeOf(err).Code != wire.CodeBusy || try == 20 {
			return string(answer), err
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func (h *bankHost) wantAnswer(key int, data, want string) {
	h.t.Helper()
	if got, err := h.tell(key, data); err != nil || got != want {
		h.t.Errorf("key %d is answered %.20q, %v, want %.20q", key, got, err, want)
	}
}

// tellAll sends commands with the keys from 1 to n, 50 at a time, and returns the answers by key.
func (h *bankHost) tellAll(n int, data string) []string {
	answers := make([]string, n+1)
	var senders sync.WaitGroup
	for first := 1; first <= 50; first++ {
		senders.Go(func() {
			for key := first; key <= n; key += 50 {
				var err error
				if answers[key], err = h.tell(key, data); err != nil {
					h.t.Errorf("key %d: %v", key, err)
					return
				}
				time.Sleep(100 * time.Millisecond)
			}
		})
	}
	senders.Wait()
	return answers
}

func (h *bankHost) wantRecalled(key int, data, want string) {
	h.t.Helper()
	a, found, err := h.Commands.Recall(h.t.Context(), bankRoom, keyedCommand(key, data))
	if err != nil || found != (want != "") || string(a.Data) != want {
		h.t.Errorf("key %d is recalled as %+v, found %t, %v, want %q", key, a, found, err, want)
	}
}

// TestBusyRoomKeepsItsKeys: at 500 commands a second the checkpoint stays small, and every key outlives a crash.
func TestBusyRoomKeepsItsKeys(t *testing.T) {
	n := 5000
	if testing.Short() {
		n = 1000
	}
	inBankCluster(t, durableKinds, func(t *testing.T, c *bankCluster) {
		c.store.SetMaxBytes(24 << 10)
		a := c.start().open()
		answers := a.tellAll(n, "add")
		a.fail("all")
		b := c.start().open()
		time.Sleep(receipts.KeptFor - time.Minute)
		for key := 1; key <= n; key += 37 {
			b.wantAnswer(key, "add", answers[key])
		}
		if _, err := b.tell(1, "other"); err == nil || wire.CodeOf(err).Code != wire.CodeBadRequest {
			t.Errorf("another command under an archived key: %v", err)
		}

		time.Sleep(2 * time.Minute)
		if size := b.archives.Bytes(); size != 0 {
			t.Errorf("%d bytes of expired keys are in memory", size)
		}
		b.wantAnswer(n, "add", answers[n]) // the newest stay

		// This comes last, because a new key may complete a batch, which is then archived with a new expiry.
		b.wantAnswer(n+1, "add", fmt.Sprint(n+1))
	})
}

// TestFullArchiveRefusesNewKeys: large answers are kept whole, and new keys wait for old ones to expire.
func TestFullArchiveRefusesNewKeys(t *testing.T) {
	inBankCluster(t, durableKinds, func(t *testing.T, c *bankCluster) {
		c.maxArchiveBytes = 2 << 20
		h := c.start().open()
		answers := []string{""}
		for len(answers) < 100 {
			answer, err := h.tell(len(answers), "large")
			if err != nil {
				if e := wire.CodeOf(err); e.Code != wire.CodeUnavailable || e.RetryMS == 0 {
					t.Fatal(err)
				}
				break
			}
			answers = append(answers, answer)
		}
		next := len(answers)
		if next < 32 || next > 40 {
			t.Fatalf("answer %d of 64 KiB is the first that does not fit into 2 MiB", next)
		}
		for key := 1; key < next; key++ {
			h.wantAnswer(key, "large", answers[key])
		}
		if answer, err := h.Commands.Send(t.Context(), bankRoom, command.Command{}); err != nil || string(answer) != fmt.Sprint(next) {
			t.Errorf("a command without a key is answered %q, %v", answer, err)
		}
		time.Sleep(receipts.KeptFor + time.Minute)
		h.wantAnswer(next, "add", fmt.Sprint(next+1))
	})
}

// TestKeysOutliveTheRoom: any host has the answers, and a new room of the same name does not apply the commands again.
func TestKeysOutliveTheRoom(t *testing.T) {
	kinds := map[string]rooms.Durability{"none": rooms.None(), "journal": rooms.Journal(), "checkpoint": durableKinds["checkpoint"]}
	inBankCluster(t, kinds, func(t *testing.T, c *bankCluster) {
		a := c.start().open()
		a.wantAnswer(1, "add", "1")
		a.wantAnswer(2, "close", "2")
		if stored, _ := c.store.Room(bankRoom); !stored.Closed && c.kind.Durability != rooms.None() {
			t.Error("the answer comes before the room's name is free")
		}
		a.fail("all")
		b := c.start()
		b.wantRecalled(1, "add", "1")
		b.wantRecalled(2, "close", "2")
		b.wantRecalled(3, "add", "")
		next := c.start().open()
		next.wantAnswer(2, "close", "2")
		next.wantAnswer(3, "add", "1")
	})
}

// TestCrashWhileClosing: wherever the host dies, a retry of the closing command sees it applied exactly once.
func TestCrashWhileClosing(t *testing.T) {
	for _, lost := range []string{"Save Append", "AddReceipts", "Close"} {
		t.Run(lost, func(t *testing.T) {
			inBankCluster(t, durableKinds, func(t *testing.T, c *bankCluster) {
				a := c.start().open()
				a.wantAnswer(1, "add", "1")
				a.fail(lost)
				if _, err := a.tell(2, "close"); err == nil || wire.CodeOf(err).Code != wire.CodeTimeout {
					t.Fatalf("the command is answered %v", err)
				}
				a.fail("all")
				b := c.start()
				activate(t, b.Host, bankRoom, wire.ModeJoin, 0)
				time.Sleep(time.Second)
				if lost == "Save Append" { // the close was undone
					b.wantRecalled(2, "close", "")
					b.wantAnswer(3, "add", "2")
					b.wantAnswer(2, "close", "3")
					return
				}
				wantCode(t, b.Host, bankRoom, wire.ModeJoin, wire.CodeNoRoom)
				b.wantRecalled(2, "close", "2")
			})
		})
	}
}

// TestKeysOutliveAStoredClose: the same if an operator closes a room that no host runs.
func TestKeysOutliveAStoredClose(t *testing.T) {
	inBankCluster(t, durableKinds, func(t *testing.T, c *bankCluster) {
		a := c.start().open()
		a.wantAnswer(1, "add", "1")
		time.Sleep(10 * time.Second)
		a.wantAnswer(2, "add", "2") // in a journaled room, in the journal alone
		a.fail("all")
		b := c.start()
		b.fail("Close")
		if err := b.admin().CloseStoredWithoutCopy(t.Context(), because(bankRoom, "")); err == nil || wire.CodeOf(err).Code != wire.CodeTimeout {
			t.Errorf("a close that the store did not confirm: %v", err)
		}
		b.fail("")
		if err := b.admin().CloseStoredWithoutCopy(t.Context(), because(bankRoom, "")); err != nil {
			t.Fatal(err)
		}
		b.wantRecalled(1, "add", "1")
		_, _ = b.open().tell(2, "add") // its answer may be lost
		b.wantAnswer(3, "add", "1")
	})
}

// TestKeysSurviveARollback: batches that the store has lost are written again, those of a closed room too.
func TestKeysSurviveARollback(t *testing.T) {
	inBankCluster(t, durableKinds, func(t *testing.T, c *bankCluster) {
		a := c.start().open()
		before := c.store.Snapshot()
		answers := a.tellAll(600, "add")
		a.wantAnswer(601, "close", "601")
		c.store.Rollback(before)
		time.Sleep(2 * time.Second)
		a.fail("all")
		b := c.start()
		b.wantRecalled(1, "add", answers[1])
		b.wantRecalled(601, "close", "601")
	})
}

func TestKeysSurviveALongOutageBeforeARollback(t *testing.T) {
	inBankCluster(t, durableKinds, func(t *testing.T, c *bankCluster) {
		a := c.start().open()
		before := c.store.Snapshot()
		a.wantAnswer(1, "close", "1")
		a.fail("all")
		time.Sleep(3 * receipts.Linger)
		c.store.Rollback(before)
		a.fail("")
		time.Sleep(5 * time.Second)
		c.start().wantRecalled(1, "close", "1")
	})
}

// TestUnreadableKeysRefuseCommands: a key that can't be looked up is not taken for a new one.
func TestUnreadableKeysRefuseCommands(t *testing.T) {
	inBankCluster(t, durableKinds, func(t *testing.T, c *bankCluster) {
		h := c.start().open()
		h.fail("LoadReceipts")
		if _, err := h.tell(1, "add"); err == nil || wire.CodeOf(err).Code != wire.CodeBusy {
			t.Errorf("the command is answered %v", err)
		}
		h.fail("")
		h.wantAnswer(2, "add", "1")
	})
}

// TestUnsavableRoomCloses: receipts don't keep a room open whose checkpoint is refused.
func TestUnsavableRoomCloses(t *testing.T) {
	inBankCluster(t, map[string]rooms.Durability{"checkpoint": durableKinds["checkpoint"]}, func(t *testing.T, c *bankCluster) {
		h := c.start().open()
		c.store.SetMaxBytes(1)
		if _, err := h.tell(1, "add"); err == nil {
			t.Error("a command is confirmed without a checkpoint")
		}
		if err := h.admin().CloseWithoutCopy(t.Context(), because(bankRoom, "")); err != nil {
			t.Error(err)
		}
	})
}

// TestBusyMeansNotApplied: a command that a copy had applied before it hung is not answered "busy".
func TestBusyMeansNotApplied(t *testing.T) {
	inBankCluster(t, durableKinds, func(t *testing.T, c *bankCluster) {
		h := c.start().open()
		h.fail("Save Append")
		var first error
		var waiting sync.WaitGroup
		waiting.Go(func() { _, first = h.Commands.Send(t.Context(), bankRoom, command.Command{Data: []byte("add")}) })
		time.Sleep(10 * time.Millisecond)
		waiting.Go(func() {
			_, _ = h.Commands.Send(t.Context(), bankRoom, command.Command{ID: wire.Instance{1}, Data: []byte("hang")})
		})
		waiting.Wait()
		if first == nil || wire.CodeOf(first).Code != wire.CodeTimeout {
			t.Errorf("the command is answered %v", first)
		}
		time.Sleep(5 * time.Second)
	})
}

var journaledOnly = map[string]rooms.Durability{"journal": rooms.Journal()}

// TestReadsWaitForTheJournal: neither the state nor a list shows what a crash can undo.
func TestReadsWaitForTheJournal(t *testing.T) {
	inBankCluster(t, journaledOnly, func(t *testing.T, c *bankCluster) {
		h := c.start().open()
		label := func() string { return listDurable(t, h.Host)[0].Labels["count"] }
		h.wantAnswer(1, "label", "1")
		if got := label(); got != "1" {
			t.Errorf("after the answer the list shows %q", got)
		}
		h.fail("Save Append")
		var waiting sync.WaitGroup
		waiting.Go(func() { h.wantAnswer(2, "label", "2") })
		time.Sleep(10 * time.Millisecond)
		if _, err := h.admin().ShownState(t.Context(), about(bankRoom)); err == nil || wire.CodeOf(err).Code != wire.CodeBusy {
			t.Errorf("a state that is not stored is answered %v", err)
		}
		if got := label(); got != "1" {
			t.Errorf("before the store has it, the list shows %q", got)
		}
		h.fail("")
		waiting.Wait()
		if _, err := h.admin().ShownState(t.Context(), about(bankRoom)); err != nil || label() != "2" {
			t.Errorf("once it is stored: %v, label %q", err, label())
		}

		h.fail("all")
		c.start().open().wantAnswer(3, "add", "3")
		if _, err := h.admin().ShownState(t.Context(), about(bankRoom)); err == nil {
			t.Error("a host that has lost its lease shows a stale state")
		}
	})
}

// TestFirstReadHasLabels: also before the store has confirmed the room's start.
func TestFirstReadHasLabels(t *testing.T) {
	inBankCluster(t, journaledOnly, func(t *testing.T, c *bankCluster) {
		a := c.start().open()
		a.wantAnswer(1, "label", "1")
		a.fail("all")
		b := c.start().open()
		if d, err := b.admin().Room(t.Context(), about(bankRoom)); err != nil || d.Labels["count"] != "1" {
			t.Errorf("the room is %+v, %v", d.RoomInfo, err)
		}
		if list := listDurable(t, b.Host); len(list) != 1 || list[0].Labels["count"] != "1" {
			t.Errorf("the list is %+v", list)
		}
	})
}

// TestListingFollowsABusyJournal: a journal that is always behind does not hold the listing back for ever.
func TestListingFollowsABusyJournal(t *testing.T) {
	for _, behind := range []uint64{1, 3, 2 * maxPendingListings} {
		var d durableListing
		for entry := behind + 1; entry < 200; entry++ {
			d.update(Listed{Members: int(entry)}, entry, entry-behind)
			if uint64(d.Members) > entry-behind || len(d.pending) > maxPendingListings {
				t.Fatalf("with entry %d stored it shows entry %d, and %d wait", entry-behind, d.Members, len(d.pending))
			}
		}
		if uint64(d.Members) < 199-2*behind {
			t.Errorf("%d entries behind, it shows entry %d of 199", behind, d.Members)
		}
	}
}

func listDurable(t *testing.T, h *Host) []api.RoomInfo {
	t.Helper()
	list, err := h.admin().LiveRooms(t.Context(), api.ListOrder{Most: 10})
	if err != nil {
		t.Fatal(err)
	}
	return list.Rooms
}
