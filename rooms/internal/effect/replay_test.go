package effect

import (
	"reflect"
	"strings"
	"testing"
)

func message(call uint64, to, data string) Effect {
	return Effect{Kind: Message, Call: call, To: to, Data: []byte(data)}
}

// event is what an event has issued, and what it asks for in a replay.
type event struct{ was, is []Effect }

func TestEffectThatMovesToAnotherEventIsIssuedOnce(t *testing.T) {
	pay, changed, audit := message(1, "bank", "pay"), message(1, "bank", "pay2"), message(1, "log", "audit")
	byTick, other := message(0, "bank", "pay"), message(2, "shop", "buy")
	for name, tc := range map[string]struct {
		events []event
		want   string
	}{
		"earlier":             {[]event{{nil, []Effect{audit, changed}}, {[]Effect{pay}, nil}}, "pay"},
		"later":               {[]event{{[]Effect{pay}, nil}, {nil, []Effect{changed}}}, "pay"},
		"in another tick":     {[]event{{nil, []Effect{byTick, byTick}}, {[]Effect{byTick}, nil}}, "pay pay"},
		"only in the replay":  {[]event{{nil, []Effect{pay}}}, "pay"},
		"beside another call": {[]event{{[]Effect{pay}, []Effect{changed, other}}}, "pay buy"},
	} {
		var got []string
		r := NewReplay(func(e *Effect) { got = append(got, string(e.Data)) })
		for _, ev := range tc.events {
			r.Begin(ev.was)
			for _, e := range ev.is {
				if r.Claim(&e) == nil {
					r.Postpone(e)
				}
			}
			if r.End() == "" {
				t.Errorf("%s: no difference is reported", name)
			}
		}
		if r.Finish(); strings.Join(got, " ") != tc.want {
			t.Errorf("%s: issued %q, want %s", name, got, tc.want)
		}
	}
}

func TestRecorder(t *testing.T) {
	var r Recorder
	fired, pay := Effect{Kind: Timer, To: "t", N: 7, Data: []byte{}}, message(1, "bank", "pay")
	r.Add(&fired)
	if r.Output([]byte("x")); r.Take(0, false) != nil {
		t.Error("a timer without effects has a record")
	}
	r.Begin("v1")
	r.Add(&pay)
	r.Add(&fired)
	b := r.Take(9, false)
	got, err := Decode(b)
	if want := (&Record{Build: "v1", Checksum: r.Checksum, LastNumber: 9, Effects: []Effect{fired, pay}}); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	if _, err := Decode(b[:len(b)-1]); err == nil {
		t.Error("a truncated record decodes")
	}
	if n := testing.AllocsPerRun(100, func() { r.Output(b[:1]); r.Take(9, true) }); n != 0 || r.Take(9, true) != nil {
		t.Errorf("a checksum takes %v allocations, or is recorded twice", n)
	}
}
