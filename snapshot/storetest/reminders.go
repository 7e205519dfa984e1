package storetest

import (
	"fmt"
	"testing"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

func testReminders(t *testing.T, f *fixture) {
	a, b := f.a, f.b
	now := time.UnixMilli(time.Now().UnixMilli())
	remind := func(room wire.RoomID, born wire.Incarnation, at time.Time, data string) {
		t.Helper()
		must(t, a.Remind(timeout(t), []snapshot.Reminder{{Room: room, Incarnation: born, At: at, Data: []byte(data)}}))
	}
	// taken returns what is due after so many seconds, and puts it off for ten.
	taken := func(kind string, after, most int) (text string) {
		t.Helper()
		at := now.Add(time.Duration(after) * time.Second)
		rs, err := b.TakeDue(timeout(t), kind, at, at.Add(10*time.Second), most)
		must(t, err)
		for _, r := range rs {
			if !r.At.Equal(at.Add(10 * time.Second)) {
				t.Errorf("%s is put off until %s", r.Room, r.At)
			}
			text += string(r.Room) + "@" + string(rune('0'+r.Incarnation)) + "=" + string(r.Data) + " "
		}
		return text
	}
	remind("k/a", 1, now, "")
	remind("k/a", 2, now.Add(time.Second), "left\x00\xff")
	remind("k/b", 1, now.Add(2*time.Second), "old")
	remind("k/b", 1, now.Add(3*time.Second), "new")
	remind("other/a", 1, now, "")
	for _, step := range []struct {
		kind        string
		after, most int
		want        string
	}{
		{"none", 9, 9, ""},
		{"k", -1, 9, ""},
		{"k", 2, 1, "k/a@1= "}, // until 12
		{"k", 2, 9, "k/a@2=left\x00\xff "},
		{"k", 2, 9, ""},
		{"k", 5, 9, "k/b@1=new "}, // until 15
		{"other", 5, 9, "other/a@1= "},
	} {
		if got := taken(step.kind, step.after, step.most); got != step.want {
			t.Errorf("after %d s, of kind %s: %q, want %q", step.after, step.kind, got, step.want)
		}
	}
	remind("k/a", 2, time.Time{}, "")
	remind("k/a", 2, now.Add(time.Hour), "") // without what was forgotten
	remind("k/b", 1, now.Add(20*time.Second), "")
	if got := taken("k", 13, 9); got != "k/a@1= " {
		t.Errorf("put off and due again: %q", got)
	}
	if got := taken("k", 20, 9); got != "k/b@1=new " {
		t.Errorf("put off by a later reminder: %q", got)
	}
	wantErr(t, "too long", a.Remind(timeout(t), []snapshot.Reminder{{Room: "k/a", At: now,
		Data: make([]byte, snapshot.MaxReminderBytes+1)}}), snapshot.ErrTooBig)
}

func testReminderVersions(t *testing.T, f *fixture) {
	a, b := f.a, f.b
	now := time.UnixMilli(time.Now().UnixMilli())
	const base = 1 << 42 // as large as those that hosts write
	var never time.Time
	for _, step := range []struct {
		what    string
		version uint64
		at      time.Time
		data    string
		want    string
	}{
		{"the first", 2, now, "left", "2=left"},
		{"the same version without data", 2, now, "", "2=left"},
		{"a lower version", 1, now.Add(time.Hour), "stale", "2=left"},
		{"a lower version that forgets", 1, never, "", "2=left"},
		{"a higher version without data", 3, now, "", "3="},
		{"a higher version that forgets", 5, never, "", ""},
		{"a lower version after that", 4, now, "stale", ""},
		{"the same version after that", 5, now, "again", "5=again"},
		{"the same version that forgets", 5, never, "", ""},
	} {
		must(t, a.Remind(timeout(t), []snapshot.Reminder{
			{Room: "k/a", Incarnation: 1, At: step.at, Data: []byte(step.data), Version: base + step.version},
		}))
		due, err := b.TakeDue(timeout(t), "k", now, now, 9)
		must(t, err)
		got := ""
		for _, r := range due {
			got += fmt.Sprintf("%d=%s", r.Version-base, r.Data)
		}
		switch {
		case len(due) == 1 && due[0].Version == 0 && step.what == "the first":
			t.Skip("the store keeps no versions of reminders")
		case got != step.want:
			t.Errorf("after %s: %q, want %q", step.what, got, step.want)
		}
	}
}
