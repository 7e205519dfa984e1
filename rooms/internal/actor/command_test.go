package actor

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/test/support/methods"
	"github.com/limpet-games/limpet/wire"
)

// clerk counts the commands that it gets.
type clerk struct {
	plain
	state struct{ Calls int }
}

func (c *clerk) State() any { return &c.state }

func (c *clerk) Command(_ rooms.Room, data []byte) ([]byte, error) {
	if c.state.Calls++; string(data) == "fail" {
		panic("at fault")
	}
	return fmt.Append(nil, c.state.Calls, strings.Repeat(" ", len(data))), nil
}

func newClerk(t *testing.T, d rooms.Durability, cfg Config) *Room {
	t.Helper()
	kind, err := methods.Routed(rooms.Kind{Name: "clerk", New: func() rooms.Handler { return &clerk{} }, Durability: d}).Checked()
	if err != nil {
		t.Fatal(err)
	}
	cfg.Kind, cfg.Room, cfg.Epoch = &kind, "clerk/a", cfg.Epoch+1
	r, err := newRouted(cfg, start)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func keyed(n int, data string) Command {
	return Command{ID: wire.Instance{1, byte(n >> 8), byte(n)}, Keyed: true, Data: []byte(data)}
}

// TestRepeatedCommandRunsOnce: its first answer comes again, also from a room that was restored, and a key is good for
// one command.
func TestRepeatedCommandRunsOnce(t *testing.T) {
	for _, d := range []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()} {
		r := newClerk(t, d, Config{})
		body, cut, err := r.Encode()
		if err != nil {
			t.Fatal(err)
		}
		r.Entries() // which it covers
		r.Saved(start, cut)
		first, kept := r.Command(start, keyed(1, "a"))
		if r.commit.Durable(kept) || r.Urgent() == r.Journaled() {
			t.Errorf("%v: kept %t, urgent %t", d, r.commit.Durable(kept), r.Urgent())
		}
		var next Config
		if r.Journaled() {
			_, next.Journal = r.Entries()
			next.Saved, next.JournalBase = body, cut.Journal()
			r.Appended(start, r.Recorded())
		} else {
			if next.Saved, cut, err = r.Encode(); err != nil {
				t.Fatal(err)
			}
			r.Saved(start, cut)
		}
		if !r.commit.Durable(kept) {
			t.Errorf("%v: the command is not kept", d)
		}
		for range 2 {
			if again, kept := r.Command(start, keyed(1, "a")); string(again.Data) != string(first.Data) || !r.commit.Durable(kept) {
				t.Errorf("%v: answered %q, then %q", d, first.Data, again.Data)
			}
			if other, _ := r.Command(start, keyed(1, "b")); other.Err == nil || other.Err.Code != wire.CodeBadRequest {
				t.Errorf("%v: another command under the key: %+v", d, other)
			}
			r = newClerk(t, d, next)
		}
	}
}

// TestFailingCommandIsLeftOut: the next copy does not run it again, and takes others.
func TestFailingCommandIsLeftOut(t *testing.T) {
	r := newClerk(t, rooms.None(), Config{})
	a, _ := r.Command(start, keyed(1, "fail"))
	p, blamed := r.Poisoned()
	if a.Err == nil || a.Err.Code != wire.CodeInputFailed || r.Failure() == nil || !blamed || p.Call() != "Command" {
		t.Fatalf("answered %+v, failure %v, blamed %t %s", a, r.Failure(), blamed, p.Call())
	}
	r = newClerk(t, rooms.None(), Config{Poisoned: []Poison{p}})
	if a, _ := r.Command(start, keyed(1, "fail")); a.Err == nil || a.Err.Code != wire.CodeInputFailed || r.Failure() != nil {
		t.Errorf("again: %+v, failure %v", a, r.Failure())
	}
	if a, _ := r.Command(start, keyed(2, "")); a.Err != nil {
		t.Errorf("another one: %v", a.Err)
	}
}

// TestReceiptsLeaveInBatches: the newest stay where older releases look for them, and only durable ones may leave.
func TestReceiptsLeaveInBatches(t *testing.T) {
	r := newClerk(t, rooms.Journal(), Config{})
	for n := range 2*MaxAnswered + 10 {
		r.Command(start, keyed(n, ""))
	}
	if n := len(r.Archivable(false)) + len(r.Archivable(true)); n > 0 {
		t.Errorf("%d receipts may be archived before they are durable", n)
	}
	r.Appended(start, r.Recorded())
	old := len(r.Archivable(false))
	if old != MaxAnswered+10 {
		t.Fatalf("%d receipts may be archived, want %d", old, MaxAnswered+10)
	}
	r.DropReceipts(old)
	if r.HasReceipt(keyed(old-1, "").ID) || len(r.Receipts()) != MaxAnswered {
		t.Errorf("%d receipts are left", len(r.Receipts()))
	}
	if a, _ := r.Command(start, keyed(old, "")); string(a.Data) != fmt.Sprint(old+1) {
		t.Errorf("the oldest receipt that is left answers %q, want %d", a.Data, old+1)
	}
	for n := 1000; !r.ReceiptsFull(); n++ {
		r.Command(start, keyed(n, strings.Repeat("x", MaxAnsweredBytes/2-10)))
	}
	r.Appended(start, r.Recorded())
	if r.DropReceipts(len(r.Archivable(false))); len(r.Receipts()) != 2 || r.ReceiptsFull() {
		t.Errorf("%d long answers are left, want 2", len(r.Receipts()))
	}
}

// TestReceiptFromMemoryIsNotDurable: a copy that is made from another one's memory saves before it repeats an answer.
func TestReceiptFromMemoryIsNotDurable(t *testing.T) {
	d := rooms.Checkpoint(time.Hour)
	r := newClerk(t, d, Config{})
	r.Command(start, keyed(1, "a"))
	body, _, err := r.Encode()
	if err != nil {
		t.Fatal(err)
	}
	baggage, err := r.Pack(start)
	if err != nil {
		t.Fatal(err)
	}
	r = newClerk(t, d, Config{Saved: body, MigrationState: baggage, Epoch: 1})
	_, promise := r.Command(start, keyed(1, "a"))
	if r.commit.Durable(promise) || !r.Urgent() {
		t.Errorf("kept %t, urgent %t", r.commit.Durable(promise), r.Urgent())
	}
	if r.Saved(start, r.Mark()); !r.commit.Durable(promise) {
		t.Error("a checkpoint does not make it durable")
	}
}

// TestLongBody: a checkpoint may have more entries than a short map counts.
func TestLongBody(t *testing.T) {
	for n := range 40 {
		var b bytes.Buffer
		b.WriteByte(0)
		entries := map[int]int{}
		for i := range n {
			entries[i] = i
		}
		if err := encMode.MarshalToBuffer(entries, &b); err != nil {
			t.Fatal(err)
		}
		b.Write([]byte{0x18, 100, 1, 0x18, 101, 2})
		countMore(&b, 2)
		var got map[int]int
		if err := decMode.Unmarshal(b.Bytes(), &got); err != nil || len(got) != n+2 || got[101] != 2 {
			t.Errorf("%d entries and 2 more: %v, %v", n, got, err)
		}
	}
}

func TestClosedRoomRefusesOnceTheCloseIsDurable(t *testing.T) {
	r := newClerk(t, rooms.Checkpoint(time.Second), Config{})
	r.AdminClose(start, "over")
	answer, promise := r.Command(start, keyed(1, "a"))
	if answer.Err == nil || answer.Err.Code != wire.CodeNoRoom || r.commit.Durable(promise) {
		t.Fatalf("answer %v, kept %t; want no_room, not before the close is saved", answer.Err, r.commit.Durable(promise))
	}
	if r.Saved(start, r.Mark()); !r.commit.Durable(promise) {
		t.Error("the refusal still waits after the save")
	}
}

// renamedFields is a build that rejects everything.
type renamedFields struct{}

func (renamedFields) ID() compat.ID { return 1 }

func (renamedFields) Check(compat.Payload) compat.Verdict {
	return compat.Verdict{Action: compat.Reject, Why: "renamed"}
}

func TestOutdatedCommandIsRejectedUnlessItHasRun(t *testing.T) {
	r := newClerk(t, rooms.Journal(), Config{})
	r.Command(start, keyed(1, "a"))
	r.cfg.Builds = renamedFields{}
	if a, _ := r.Command(start, keyed(1, "a")); a.Err != nil {
		t.Errorf("a retry: %v", a.Err)
	}
	a, _ := r.Command(start, keyed(2, "a"))
	if calls := r.game.handler.(*clerk).state.Calls; a.Err == nil || a.Err.Text != "renamed" || calls != 1 {
		t.Errorf("error %v after %d calls", a.Err, calls)
	}
}
