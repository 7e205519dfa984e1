package actor

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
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
	kind, err := rooms.Kind{Name: "clerk", New: func() rooms.Handler { return &clerk{} }, Durability: d}.Checked()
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
		if r.Kept(kept) || r.Urgent() == r.Journaled() {
			t.Errorf("%v: kept %t, urgent %t", d, r.Kept(kept), r.Urgent())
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
		if !r.Kept(kept) {
			t.Errorf("%v: the command is not kept", d)
		}
		for range 2 {
			if again, kept := r.Command(start, keyed(1, "a")); string(again.Data) != string(first.Data) || !r.Kept(kept) {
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

// TestAnswersAreBounded: a room forgets the oldest ones.
func TestAnswersAreBounded(t *testing.T) {
	r := newClerk(t, rooms.None(), Config{})
	for n := range MaxAnswered + 1 {
		r.Command(start, keyed(n, ""))
	}
	if got := len(r.commands); got != MaxAnswered || r.answered(keyed(0, "").ID) != nil {
		t.Errorf("%d answers are remembered, the first among them: %t", got, r.answered(keyed(0, "").ID) != nil)
	}
	for n := range 3 {
		r.Command(start, keyed(1000+n, strings.Repeat("x", MaxAnsweredBytes/2-10)))
	}
	if got := len(r.commands); got != 2 {
		t.Errorf("%d long answers are remembered, want 2", got)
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
