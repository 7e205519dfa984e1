package actor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/command"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/wire"
)

// clerk counts the commands that it gets.
type clerk struct {
	plain
	state struct{ Calls int }
}

var clerkRoutes = []rooms.Route{rooms.OnJoin((*clerk).Join), rooms.OnInput((*clerk).Input), rooms.OnCommand((*clerk).Command)}

func (c *clerk) State() any { return &c.state }

func (c *clerk) Command(_ rooms.Room, data []byte) ([]byte, error) {
	if c.state.Calls++; string(data) == "fail" {
		panic("at fault")
	}
	return fmt.Append(nil, c.state.Calls, strings.Repeat(" ", len(data))), nil
}

func newClerk(t *testing.T, d rooms.Durability, cfg Config) *Room {
	t.Helper()
	kind, err := rooms.Kind{Name: "clerk", New: func() rooms.Handler { return &clerk{} }, Routes: clerkRoutes, Durability: d}.Checked()
	if err != nil {
		t.Fatal(err)
	}
	cfg.Kind, cfg.Room, cfg.Epoch = &kind, "clerk/a", cfg.Epoch+1
	r, err := New(cfg, start)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func keyed(n int, data string) command.Command {
	return command.Command{ID: wire.Instance{1, byte(n >> 8), byte(n)}, Keyed: true, Data: []byte(data)}
}

// TestRepeatedCommandRunsOnce: its first answer comes again, also from a room that was restored, and a key is good for
// one command.
func TestRepeatedCommandRunsOnce(t *testing.T) {
	for _, d := range []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()} {
		r := newClerk(t, d, Config{})
		body, cut, err := r.Encoder().Encode()
		if err != nil {
			t.Fatal(err)
		}
		r.Entries() // which it covers
		r.Saved(start, cut)
		first, kept := r.Command(start, keyed(1, "a"))
		if r.env.Commit.Durable(kept) || r.Urgent() == r.Commit().Journaling() {
			t.Errorf("%v: kept %t, urgent %t", d, r.env.Commit.Durable(kept), r.Urgent())
		}
		var next Config
		if r.Commit().Journaling() {
			_, next.Journal = r.Entries()
			next.Saved, next.JournalBase = body, cut.Journal()
			r.Appended(start, r.Commit().LastEntry())
		} else {
			if next.Saved, cut, err = r.Encoder().Encode(); err != nil {
				t.Fatal(err)
			}
			r.Saved(start, cut)
		}
		if !r.env.Commit.Durable(kept) {
			t.Errorf("%v: the command is not kept", d)
		}
		for range 2 {
			if again, kept := r.Command(start, keyed(1, "a")); string(again.Data) != string(first.Data) || !r.env.Commit.Durable(kept) {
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
	p, blamed := r.Calls().Poisoned()
	if a.Err == nil || a.Err.Code != wire.CodeInputFailed || r.Failure() == nil || !blamed || p.Call() != "Command" {
		t.Fatalf("answered %+v, failure %v, blamed %t %s", a, r.Failure(), blamed, p.Call())
	}
	r = newClerk(t, rooms.None(), Config{Poisoned: []poison.ID{p}})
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
	for n := range 2*command.MaxAnswered + 10 {
		r.Command(start, keyed(n, ""))
	}
	if n := len(r.Commands().Archivable(false)) + len(r.Commands().Archivable(true)); n > 0 {
		t.Errorf("%d receipts may be archived before they are durable", n)
	}
	r.Appended(start, r.Commit().LastEntry())
	old := len(r.Commands().Archivable(false))
	if old != command.MaxAnswered+10 {
		t.Fatalf("%d receipts may be archived, want %d", old, command.MaxAnswered+10)
	}
	r.DropReceipts(old)
	if r.Commands().HasReceipt(keyed(old-1, "").ID) || len(r.Commands().Receipts()) != command.MaxAnswered {
		t.Errorf("%d receipts are left", len(r.Commands().Receipts()))
	}
	if a, _ := r.Command(start, keyed(old, "")); string(a.Data) != fmt.Sprint(old+1) {
		t.Errorf("the oldest receipt that is left answers %q, want %d", a.Data, old+1)
	}
	for n := 1000; !r.Commands().ReceiptsFull(); n++ {
		r.Command(start, keyed(n, strings.Repeat("x", command.MaxAnsweredBytes/2-10)))
	}
	r.Appended(start, r.Commit().LastEntry())
	if r.DropReceipts(len(r.Commands().Archivable(false))); len(r.Commands().Receipts()) != 2 || r.Commands().ReceiptsFull() {
		t.Errorf("%d long answers are left, want 2", len(r.Commands().Receipts()))
	}
}

// TestReceiptFromMemoryIsNotDurable: a copy that is made from another one's memory saves before it repeats an answer.
func TestReceiptFromMemoryIsNotDurable(t *testing.T) {
	d := rooms.Checkpoint(time.Hour)
	r := newClerk(t, d, Config{})
	r.Command(start, keyed(1, "a"))
	body, _, err := r.Encoder().Encode()
	if err != nil {
		t.Fatal(err)
	}
	baggage, err := r.Pack(start)
	if err != nil {
		t.Fatal(err)
	}
	r = newClerk(t, d, Config{Saved: body, MigrationState: baggage, Epoch: 1})
	_, promise := r.Command(start, keyed(1, "a"))
	if r.env.Commit.Durable(promise) || !r.Urgent() {
		t.Errorf("kept %t, urgent %t", r.env.Commit.Durable(promise), r.Urgent())
	}
	if r.Saved(start, r.Encoder().Mark()); !r.env.Commit.Durable(promise) {
		t.Error("a checkpoint does not make it durable")
	}
}

func TestClosedRoomRefusesOnceTheCloseIsDurable(t *testing.T) {
	r := newClerk(t, rooms.Checkpoint(time.Second), Config{})
	r.AdminClose(start, "over")
	answer, promise := r.Command(start, keyed(1, "a"))
	if answer.Err == nil || answer.Err.Code != wire.CodeNoRoom || r.env.Commit.Durable(promise) {
		t.Fatalf("answer %v, kept %t; want no_room, not before the close is saved", answer.Err, r.env.Commit.Durable(promise))
	}
	if r.Saved(start, r.Encoder().Mark()); !r.env.Commit.Durable(promise) {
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
	r.env.Host.Builds = renamedFields{}
	if a, _ := r.Command(start, keyed(1, "a")); a.Err != nil {
		t.Errorf("a retry: %v", a.Err)
	}
	a, _ := r.Command(start, keyed(2, "a"))
	if calls := r.calls.Game.Handler.(*clerk).state.Calls; a.Err == nil || a.Err.Text != "renamed" || calls != 1 {
		t.Errorf("error %v after %d calls", a.Err, calls)
	}
}
