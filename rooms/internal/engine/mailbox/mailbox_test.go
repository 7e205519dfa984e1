package mailbox

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/engine/runqueue"
)

// queue counts the times that a room is put into it.
type queue struct{ lanes []runqueue.Lane }

func (q *queue) Add(_ runqueue.Job, l runqueue.Lane) { q.lanes = append(q.lanes, l) }

type job struct{}

func (job) Run() {}

type batch = Batch[string, int]

func TestLimitsAreSeparate(t *testing.T) {
	b := New[string, int](nil, 4, 100, 1)
	in := func(size int) Result {
		v, _ := b.PutInput(new("input"), 7, make([]byte, size), true)
		return v
	}
	for i := range 4 {
		if v, first := b.PutInput(new("input"), 0, []byte{byte(i)}, true); v != Queued || first != (i == 0) {
			t.Fatalf("input %d: %v, first %v", i, v, first)
		}
	}
	if fifth, sixth := in(1), in(1); fifth != Dropped || sixth != Dropped {
		t.Errorf("fifth and sixth of four inputs: %v, %v", fifth, sixth)
	}
	for i := range b.maxControls {
		if v, _ := b.PutControl("detach"); v != Queued {
			t.Fatalf("control event %d behind a full box: %v", i, v)
		}
	}
	if v, _ := b.PutControl("attach"); v != Overrun {
		t.Errorf("attach above the limit: %v", v)
	}
	if v, _ := b.PutPacket("packet", MaxPacketBytes); v != Queued {
		t.Errorf("packet behind a full box: %v", v)
	}
	if v, _ := b.PutPacket("packet", 1); v != Overrun {
		t.Errorf("packet above the limit: %v", v)
	}
	if v, _ := b.PutAlways("port down"); v != Queued {
		t.Errorf("end of a port above the limit: %v", v)
	}
	b.Post("saved")
	if got := b.TakePosted(nil); !slices.Equal(got, []string{"saved"}) {
		t.Errorf("the host's event above the limit: %v", got)
	}
	got := b.Take(batch{})
	if len(got.Entries) != 4+b.maxControls+2 || got.Dropped() != 1 || got.Bytes() != 4 {
		t.Errorf("took %d events, %d lost senders, %d bytes", len(got.Entries), got.Dropped(), got.Bytes())
	}
	for i := range 4 {
		if payload := got.Payload(&got.Entries[i]); payload[0] != byte(i) {
			t.Errorf("payload %d is %v", i, payload)
		}
	}
	if v := in(101); v != Dropped {
		t.Errorf("input above the bytes: %v", v)
	}
	if v := in(100); v != Queued {
		t.Errorf("input within the bytes: %v", v)
	}
	if b.CloseIfEmpty() {
		t.Error("closed over an event")
	}
	b.Close()
	if control, _ := b.PutControl("attach"); control != Gone || in(1) != Gone {
		t.Error("a closed box takes events")
	}
}

// However patient a room is, what is not an input and a box that fills up wake it.
func TestPatientBoxWakesForMoreThanInputs(t *testing.T) {
	b := New[string, int](nil, 8, 1000, 1)
	b.LetInputsWait(true)
	put := func(mayWait bool, size int) bool {
		_, wake := b.PutInput(new(""), 0, make([]byte, size), mayWait)
		return wake
	}
	for i := range 4 {
		if put(true, 1) {
			t.Errorf("input %d of 8 wakes", i+1)
		}
	}
	if !put(true, 1) || put(true, 1) {
		t.Error("not woken once by a box half full")
	}
	b.Take(batch{})
	if put(true, 10) || !put(true, 600) {
		t.Error("not woken by half of the bytes")
	}
	b.Take(batch{})
	if put(true, 1) || !put(false, 0) || put(true, 1) {
		t.Error("not woken once by a leave")
	}
	b.Take(batch{})
	put(true, 1)
	b.LetInputsWait(false)
	if !b.TakeSignal() {
		t.Error("not woken for what waited when patience ended")
	}
	b.Take(batch{})
	if !put(true, 1) {
		t.Error("not woken without patience")
	}
}

// Events and timers have separate lanes, so that events do not wait behind a backlog of ticks.
func TestRoomIsQueuedOnceAndMissesNoWakeUp(t *testing.T) {
	var q queue
	var clock Timer
	b := New[string, int](&q, 1, 1, 1)
	b.Rest(job{}, &clock)
	b.Wake()
	b.Wake()
	b.TakeSignal()
	b.Ring(&clock) // while the room runs
	b.Rest(job{}, &clock)
	if want := []runqueue.Lane{runqueue.Events, runqueue.Timers}; !slices.Equal(q.lanes, want) {
		t.Errorf("queued in the lanes %v, want %v", q.lanes, want)
	}
}

func TestSendersAreAskedTogetherAfterAPause(t *testing.T) {
	var resends Resends[string, int]
	b, began := New[string, int](nil, 0, 0, 1), time.Now()
	dropAt := func(d time.Duration, from int) map[int]struct{} {
		b.PutInput(new(""), from, nil, true)
		return resends.After(began.Add(d), new(b.Take(batch{})))
	}
	if dropAt(0, 1) != nil || dropAt(resendPause/2, 2) != nil || !resends.Next().Equal(began.Add(resendPause)) {
		t.Errorf("asked early, or due at %v", resends.Next())
	}
	if got := dropAt(resendPause, 3); len(got) != 3 || !resends.Next().IsZero() {
		t.Errorf("asked %v", got)
	}
}

func TestShrinkFreesOnlyAnEmptyBox(t *testing.T) {
	b := New[string, int](nil, 8, 100, 1)
	b.PutInput(new(""), 0, []byte("x"), true)
	b.Shrink()
	taken := b.Take(batch{})
	b.Take(taken) // the box gets those buffers back
	b.Shrink()
	if len(taken.Entries) != 1 || cap(b.next.Entries)+cap(b.next.bytes) > 0 {
		t.Errorf("%d events were left, and the box keeps space for %d", len(taken.Entries), cap(b.next.Entries))
	}
}

// Each ring brings a step, and with it a call of the game's Measure.
func TestTimerOfARoomThatMayNotSleepRingsOnlyWhenDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var clock Timer
		b := New[string, int](nil, 1, 1, 1)
		b.Connect(&clock, nil)
		<-b.Ready()
		clock.Set(time.Now(), time.Now().Add(time.Millisecond), false)
		clock.Set(time.Now(), time.Time{}, false)
		time.Sleep(time.Hour)
		if len(b.Ready()) > 0 {
			t.Error("it rang with nothing due")
		}
		due := time.Now().Add(time.Hour)
		clock.Set(time.Now(), due, false)
		<-b.Ready()
		if action, at, _ := clock.Resumed(false); action != StepForTimer || !at.Equal(due) {
			t.Errorf("action %d, %s early", action, due.Sub(at))
		}
	})
}

func TestRoomSleepsBeforeAFarDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var clock Timer
		b := New[string, int](nil, 1, 1, 1)
		b.Connect(&clock, nil)
		<-b.Ready()
		due := time.Now().Add(time.Hour)
		clock.Set(time.Now(), due, true)
		for _, want := range []Action{Sleep, StepForTimer} {
			<-b.Ready()
			if got, at, _ := clock.Resumed(false); got != want || at.Equal(due) != (want == StepForTimer) {
				t.Errorf("action %d at %s before the deadline, want %d", got, due.Sub(at), want)
			}
		}
	})
}
