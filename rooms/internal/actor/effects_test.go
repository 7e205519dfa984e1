package actor

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/testkit/methods"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// issued describes what a room has issued.
func (st *stage) issued() string {
	s := st.contents()
	var all []string
	for _, t := range s.Timers {
		all = append(all, fmt.Sprint("alarm ", t.Name, " ", time.Duration(t.Due-start.UnixNano())))
	}
	for _, b := range st.Backlogs() {
		all = append(all, fmt.Sprint(b.Pending, " to ", b.Room))
	}
	for _, t := range s.Redirects {
		all = append(all, fmt.Sprint("lead ", t.Members[0].ID, " to ", t.Room))
	}
	for _, g := range s.Groups {
		all = append(all, fmt.Sprint("transfer ", g.Members[0].ID, " to ", g.Room))
	}
	if n := st.WaitingTasks(); n > 0 {
		all = append(all, fmt.Sprint(n, " tasks"))
	}
	return strings.Join(all, ", ")
}

// obeying returns a script that does what words say at each input, such as "send:a lead:1".
func obeying(words string) *script {
	return &script{input: func(r rooms.Room, _ rooms.Member, _ []byte) {
		for word := range strings.FieldsSeq(words) {
			verb, arg, _ := strings.Cut(word, ":")
			n, _ := strconv.Atoi(arg)
			switch verb {
			case "send":
				_ = rooms.Send(r, "k/"+arg[:1], []byte(arg))
			case "large":
				_ = rooms.Send(r, "k/"+arg, make([]byte, rooms.MaxMessageBytes))
			case "task":
				_ = rooms.RunTask(r, "do", []byte(arg))
			case "alarm":
				_ = rooms.SetAlarm(r, "a", r.Now().Add(time.Duration(n)*time.Minute))
			case "other":
				_ = rooms.SetAlarm(r, "b", r.Now().Add(time.Duration(n)*time.Minute))
			case "stop":
				r.StopTimer(arg)
			case "kick":
				r.Kick(r.Member(rooms.MemberID(n)), "")
			case "close":
				r.Close("")
			case "lead":
				_, _ = methods.Lead(r, match, r.Member(rooms.MemberID(n)))
			case "transfer":
				_ = rooms.Transfer(r, match, r.Member(rooms.MemberID(n)))
			case "say":
				r.All().Send([]byte(arg))
			}
		}
	}}
}

// withoutResults returns a journal as 0.10.0 would have written it, apart from fingerprints.
func withoutResults(journal [][]byte) [][]byte {
	return slices.DeleteFunc(slices.Clone(journal), func(b []byte) bool { return hasEntry([][]byte{b}, EntryResult) })
}

// keepFingerprint is like keep, and adds the record that 0.10.0 writes if an event has only changed the state.
func (j *journaled) keepFingerprint() {
	j.keep()
	if sum := new(stateCheck).take(j.Room); sum != j.effects.state.known {
		record := binary.BigEndian.AppendUint64([]byte{0}, j.effects.Checksum)
		record = append(binary.BigEndian.AppendUint64(record, sum), make([]byte, 8)...)
		e := Entry{Kind: EntryEffects, Now: j.now, Seq: j.seq, Data: record}
		j.entries, j.effects.state.known = append(j.entries, e.append(nil)), sum
	}
}

func TestReplayByAnotherBuildIssuesWhatTheOriginalDid(t *testing.T) {
	for _, tc := range []struct{ was, is, want, differs string }{
		{"send:a send:b", "send:b send:a", "1 to k/a, 1 to k/b", ""},
		{"large:a large:a large:a large:b", "large:a large:a large:a large:b", "1 to k/b, 2 to k/a", ""}, // the third does not fit
		{"send:a", "send:b send:a", "1 to k/a, 1 to k/b", "adds a message to k/b"},
		{"send:a send:b", "send:b", "1 to k/a, 1 to k/b", "omits a message to k/a"},
		{"send:a10", "send:a9 send:c1", "1 to k/a", "has changed a message to k/a"},
		{"task:x", "task:y", "1 tasks", "has changed the task do"},
		{"task:x", "", "1 tasks", "omits the task do"},
		{"alarm:1", "alarm:2", "alarm a 1m0s", "has changed the alarm a"},
		{"alarm:1", "", "alarm a 1m0s", "omits the alarm a"},
		{"lead:2", "lead:3", "lead 2 to match/x7", "adds a transfer of members [3]"},
		{"transfer:2", "transfer:3", "transfer 2 to match/x7", "adds a transfer of members [3]"},
		{"say:a", "say:b", "", "sends other messages"},
	} {
		t.Run(tc.was+" as "+tc.is, func(t *testing.T) {
			j := openJournaled(t, obeying(tc.was), func(c *Config) {
				c.Kind.Tasks = map[string]rooms.TaskFunc{"do": func(context.Context, rooms.Task) ([]byte, error) { return nil, nil }}
			})
			j.joins(j.a, 1, 2, 3)
			j.input(j.a, 1, 1, 1, "")
			j.keep()
			next := j.again(j.body, obeying(tc.is), func(c *Config) { c.Build, c.Journal, c.JournalBase = "v2", withoutResults(j.entries), j.base })
			all := strings.Split(next.issued(), ", ")
			if slices.Sort(all); strings.Join(all, ", ") != tc.want {
				t.Errorf("issued %q, want %q", all, tc.want)
			}
			if got := next.Diverged(); (got == "") != (tc.differs == "") || !strings.Contains(got, tc.differs) || got != "" && !strings.Contains(got, "input 1 of member 1") {
				t.Errorf("diverged %q, want %q and the input", got, tc.differs)
			}
		})
	}
}

// The next replay may issue something else, so what has no record must not leave the room before a checkpoint has it.
func TestUnrecordedEffectsWaitForACheckpoint(t *testing.T) {
	tasks := map[string]rooms.TaskFunc{"do": func(context.Context, rooms.Task) ([]byte, error) { return nil, nil }}
	j := openJournaled(t, obeying("task:x"), func(c *Config) { c.Build, c.Kind.Tasks = "", tasks }) // like 0.9.0
	j.joins(j.a, 1)
	j.input(j.a, 1, 1, 1, "")
	j.keep()
	next := j.again(j.body, j.s, func(c *Config) { c.Build, c.Journal, c.JournalBase = "v2", withoutResults(j.entries), j.base })
	if next.appends(); len(next.attempts()) != 0 || !next.Urgent() || next.Diverged() != "" {
		t.Errorf("the task has run, or no checkpoint is requested (%t); diverged: %q", next.Urgent(), next.Diverged())
	}
	if next.saves(); len(next.attempts()) != 1 {
		t.Error("the task does not run after the checkpoint")
	}
}

// 0.9.0 rejects a journal with an unknown kind of entry, and diverges if an entry has another sequence than its room.
func TestRecordsSuitTheLastRelease(t *testing.T) {
	j := openJournaled(t, obeying("large:a say:x"), nil)
	j.joins(j.a, 1)
	j.input(j.a, 1, 1, 1, "")
	j.keep()
	pieces := 0
	for _, b := range j.entries {
		if e, err := DecodeEntry(1, b); err != nil || e.Kind >= firstOptional && (EntryKind(b[0]) != EntryTask || e.Count != 0 || e.Seq != j.seq) {
			t.Errorf("%s is stored as kind %d, for task %d, at sequence %d: %v", e, b[0], e.Count, e.Seq, err)
		} else if e.Kind == EntryEffects {
			pieces++
		}
	}
	if pieces != 2 {
		t.Errorf("the record has %d pieces, want 2", pieces)
	}
}

func TestReplayComparesTheState(t *testing.T) {
	writing := func(text string) *script {
		s := new(script)
		s.input = func(rooms.Room, rooms.Member, []byte) { s.book.Text = text }
		return s
	}
	large := strings.Repeat("x", maxCheckedState)
	for _, tc := range []struct {
		name, was, is      string
		differs, unchecked bool
	}{
		{"same", "10", "10", false, false},
		{"changed", "10", "20", true, true},
		{"no longer written", "10", "", true, true},
		{"not written before", "", "20", false, true},
		{"too large", large, large + "y", false, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			j := openJournaled(t, writing(tc.was), nil)
			j.joins(j.a, 1)
			j.keepFingerprint()
			j.input(j.a, 1, 1, 1, "")
			j.keepFingerprint()
			next := j.again(j.body, writing(tc.is), func(c *Config) { c.Build, c.Journal, c.JournalBase = "v2", withoutResults(j.entries), j.base })
			got := next.Diverged()
			if strings.Contains(got, "input 1 of member 1): this build reaches another state") != tc.differs || next.Unchecked() != tc.unchecked {
				t.Errorf("diverged %q, unchecked %t; want %t, %t", got, next.Unchecked(), tc.differs, tc.unchecked)
			}
		})
	}
}

func TestOriginalRepeatsNothing(t *testing.T) {
	tasks := map[string]rooms.TaskFunc{"do": func(context.Context, rooms.Task) ([]byte, error) { return nil, nil }}
	for _, fromJournal := range []bool{false, true} {
		j := openJournaled(t, obeying("send:a task:x"), func(c *Config) { c.Kind.Tasks = tasks })
		j.joins(j.a, 1)
		j.saves() // it has the numbers of tasks
		j.body, _, _ = j.Encode()
		j.keep()
		j.entries, j.base = nil, j.Recorded()
		j.input(j.a, 1, 1, 1, "")
		j.keep()
		j.Appended(start, j.Recorded())
		from := j.cfg.Incarnation
		body, entries := j.body, [][]byte(nil)
		var err error
		if fromJournal {
			entries, err = SettleJournal(j.entries, from)
		} else if body, _, err = j.Encode(); err == nil {
			body, err = SettleCheckpoint(body, from)
		}
		if err != nil {
			t.Fatal(err)
		}
		key := j.attempts()[0].Task.Key
		next := j.again(body, j.s, func(c *Config) { c.Incarnation, c.Journal, c.JournalBase = from+1, entries, j.base })
		if body, _, err = next.Encode(); err != nil { // the keys survive a further restart
			t.Fatal(err)
		}
		next = next.again(body, j.s, func(c *Config) { c.Journal = nil })
		next.saves()
		if issued, got := next.issued(), next.attempts(); issued != "1 tasks" || len(got) != 1 || got[0].Task.Key != key {
			t.Errorf("from a journal: %t; it has issued %q and runs %+v, want only a task with key %s", fromJournal, issued, got, key)
		}
	}
}

func TestReplayByAnotherBuildOfSeveralInputs(t *testing.T) {
	byInput := func(words string) *script {
		return &script{input: func(r rooms.Room, m rooms.Member, n []byte) {
			obeying(strings.Split(words, "|")[n[0]-'0']).input(r, m, nil)
		}}
	}
	for _, tc := range []struct{ was, is, want, differs string }{
		{"send:a|", "|send:a", "1 to k/a", "omits a message"},
		{"|", "|transfer:2", "", "adds a transfer"},
		{"|say:x", "close:|say:x", "", "adds the close"},
		{"|close:", "|", "closed", "omits the close"},
		{"kick:2|", "|", "2 members", "omits a kick of member 2"},
		{"|", "kick:2|", "2 members", "adds a kick of member 2"},
		{"alarm:1|stop:a", "alarm:1|", "", "omits the cancellation of the alarm a"},
		{"alarm:1|", "alarm:1|stop:a", "", "adds the cancellation of the alarm a"},
		{"alarm:1|", "other:1|", "alarm a 1m0s", "has changed the alarm a"},
		{"|", "other:1|", "alarm b 1m0s", "adds the alarm b"},
		{"|", "other:1 stop:b|", "", ""},
	} {
		t.Run(tc.was+" as "+tc.is, func(t *testing.T) {
			j := openJournaled(t, byInput(tc.was), nil)
			j.joins(j.a, 1, 2, 3)
			for n := range 2 {
				j.input(j.a, 1, 1, wire.Input(n+1), strconv.Itoa(n))
				j.keep()
			}
			next := j.again(j.body, byInput(tc.is), func(c *Config) { c.Build, c.Journal, c.JournalBase = "v2", withoutResults(j.entries), j.base })
			got := next.issued()
			if _, _, closed := next.Ended(); closed {
				got += "closed"
			} else if next.Len() != 3 {
				got += fmt.Sprint(next.Len(), " members")
			}
			if differs := next.Diverged(); got != tc.want || !strings.Contains(differs, tc.differs) || (differs == "") != (tc.differs == "") {
				t.Errorf("issued %q and diverged %q, want %q and %q", got, differs, tc.want, tc.differs)
			}
		})
	}
}

func TestReplayFiresATimerWhenTheOriginalDid(t *testing.T) {
	after := func(d time.Duration) *script {
		return &script{
			input: func(r rooms.Room, _ rooms.Member, _ []byte) { r.SetTimer("pay", d) },
			timer: func(r rooms.Room, _ string) { _ = rooms.Send(r, "k/a", []byte("paid")) },
		}
	}
	j := openJournaled(t, after(time.Second), nil)
	j.joins(j.a, 1)
	j.input(j.a, 1, 1, 1, "")
	j.sleep(time.Second)
	j.keep()
	next := j.again(j.body, after(time.Minute), func(c *Config) { c.Build, c.Journal, c.JournalBase = "v2", withoutResults(j.entries), j.base })
	if got := next.issued(); got != "1 to k/a" {
		t.Errorf("issued %q", got)
	}
}

// replying is a script that receives messages.
type replying struct {
	*script
	err error
}

func (s replying) Receive(rooms.Room, rooms.Message) ([]byte, error) { return nil, s.err }

func TestReplayKeepsTheOutcomeOfAMessage(t *testing.T) {
	for _, tc := range []struct{ was, is error }{{nil, rooms.Refuse("no")}, {rooms.Refuse("no"), nil}} {
		as := func(err error) func(*Config) {
			return func(c *Config) { c.Kind.New = func() rooms.Handler { return replying{new(script), err} } }
		}
		j := openJournaled(t, new(script), as(tc.was))
		from := mail.Address{Room: "k/sender", Incarnation: 1}
		j.Finish(start, Received{&mail.Packet{From: from, To: mail.Address{Room: j.cfg.Room}, Messages: []mail.Message{{N: 1, Service: mail.Game}},
			Attempt: mail.Attempt{Stamp: start.UnixMilli(), Bound: j.cfg.Incarnation, Last: 1}}})
		j.keep()
		next := j.again(j.body, new(script), func(c *Config) {
			as(tc.is)(c)
			c.Build, c.Journal, c.JournalBase = "v2", withoutResults(j.entries), j.base
		})
		if refused := next.mail.box.Unconfirmed(from, 1); refused != (tc.was != nil) || !strings.Contains(next.Diverged(), "has changed the reply") {
			t.Errorf("%v as %v: refused %t; diverged %q", tc.was, tc.is, refused, next.Diverged())
		}
	}
}
