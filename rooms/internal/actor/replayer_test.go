package actor

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/test/support/oldlead"
	"github.com/limpet-games/limpet/wire"
)

// issued describes what a room has issued.
func (st *stage) issued() string {
	s := st.contents()
	var all []string
	for _, t := range s.Timers {
		all = append(all, fmt.Sprint("alarm ", t.Name, " ", time.Duration(t.Due-start.UnixNano())))
	}
	for _, b := range st.Mail().Backlogs() {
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
			case "task":
				_ = rooms.RunTask(r, "do", []byte(arg))
			case "alarm":
				_ = rooms.SetAlarm(r, "a", r.Now().Add(time.Duration(n)*time.Minute))
			case "kick":
				r.Kick(r.Member(rooms.MemberID(n)), "")
			case "close":
				r.Close("")
			case "lead":
				_, _ = oldlead.Start(r, match, r.Member(rooms.MemberID(n)))
			case "transfer":
				_ = rooms.Transfer(r, match, r.Member(rooms.MemberID(n)))
			case "say":
				r.All().Send([]byte(arg))
			}
		}
	}}
}

// withoutResults returns a journal as releases up to 0.9.0 would have written it.
func withoutResults(entries [][]byte) [][]byte {
	return slices.DeleteFunc(slices.Clone(entries), func(b []byte) bool { return journal.Has([][]byte{b}, journal.Result) })
}

func withTask(c *Config) {
	c.Kind.Tasks = map[string]rooms.TaskFunc{"do": func(context.Context, rooms.Task) ([]byte, error) { return nil, nil }}
}

// An input that leaves the handler's state as it is gets a write of its own if it issues anything.
func TestWhatAnInputIssuesIsRecoveredAndReplayed(t *testing.T) {
	describe := func(st *stage) string {
		_, _, closed := st.Ended()
		return fmt.Sprintf("%q, %d members, sequence %d, closed: %t", st.issued(), st.Roster().Len(), st.Sequence(), closed)
	}
	for _, words := range []string{"send:a", "task:x", "alarm:1", "kick:2", "close:", "lead:2", "transfer:2", "say:a"} {
		t.Run(words, func(t *testing.T) {
			j := openJournaled(t, obeying(words), withTask)
			j.joins(j.a, 1, 2)
			j.keep()
			before := describe(j.stage)
			j.input(j.a, 1, 1, 1, "")
			w, err := j.Encoder().TakeWrite(false)
			want := describe(j.stage)
			if err != nil || want == before {
				t.Fatalf("the input leads to %s, %v", want, err)
			}
			j.entries = append(j.entries, w.Entries...)
			recovered := j.again(j.body, obeying(""), func(c *Config) { c.Build, c.Journal, c.JournalBase = "v2", j.entries, j.base })
			replayed := j.again(j.body, obeying(words), func(c *Config) { c.Journal, c.JournalBase = withoutResults(j.entries), j.base })
			for how, next := range map[string]*stage{"recovery": recovered, "replay": replayed} {
				if got := describe(next); got != want || next.Recovery().Diverged() != "" {
					t.Errorf("a %s gives %s, want %s; diverged: %q", how, got, want, next.Recovery().Diverged())
				}
			}
		})
	}
}

func TestReplayOfAJournalWithRecordsOfEffects(t *testing.T) {
	j := openJournaled(t, obeying("send:a"), nil)
	j.joins(j.a, 1)
	j.input(j.a, 1, 1, 1, "")
	j.keep()
	entries := withoutResults(j.entries)
	for _, e := range []journal.Entry{
		{Kind: journal.Moved, Epoch: j.cfg.Epoch},
		{Kind: journal.Effects, Data: append(wire.AppendStr8(nil, "v0"), make([]byte, 24)...), Flag: true},
		{Kind: journal.Effects, Data: []byte("\x02v9, which is no build")},
	} {
		e.Now, e.Seq = j.now, j.env.Seq
		entries = append(entries, e.Append(nil))
	}
	next := j.again(j.body, j.s, func(c *Config) { c.Build, c.Journal, c.JournalBase = "v2", entries, j.base })
	if next.issued() != "1 to k/a" || next.Recovery().Writer() != "v0" || next.Recovery().Diverged() != "" {
		t.Errorf("issued %q from the journal of %q; diverged: %q", next.issued(), next.Recovery().Writer(), next.Recovery().Diverged())
	}
}

// The next replay may issue something else.
func TestReplayedEffectsWaitForACheckpoint(t *testing.T) {
	j := openJournaled(t, obeying("task:x"), withTask)
	j.joins(j.a, 1)
	j.input(j.a, 1, 1, 1, "")
	j.keep()
	next := j.again(j.body, j.s, func(c *Config) { c.Build, c.Journal, c.JournalBase = "v2", withoutResults(j.entries), j.base })
	if next.appends(); len(next.attempts()) != 0 || !next.Urgent() || next.Recovery().Diverged() != "" {
		t.Errorf("the task has run, or no checkpoint is requested (%t); diverged: %q", next.Urgent(), next.Recovery().Diverged())
	}
	if next.saves(); len(next.attempts()) != 1 {
		t.Error("the task does not run after the checkpoint")
	}
}

func TestOriginalRepeatsNothing(t *testing.T) {
	for _, fromJournal := range []bool{false, true} {
		j := openJournaled(t, obeying("send:a task:x"), withTask)
		j.joins(j.a, 1)
		j.saves() // it has the numbers of tasks
		j.body, _, _ = j.Encoder().Encode()
		j.keep()
		j.entries, j.base = nil, j.Commit().LastEntry()
		j.input(j.a, 1, 1, 1, "")
		j.keep()
		j.Appended(start, j.Commit().LastEntry())
		from := j.cfg.Incarnation
		body, entries := j.body, [][]byte(nil)
		var err error
		if fromJournal {
			entries, err = journal.Settle(j.entries, from)
		} else if body, _, err = j.Encoder().Encode(); err == nil {
			body, err = checkpoint.Settle(body, from)
		}
		if err != nil {
			t.Fatal(err)
		}
		key := j.attempts()[0].Task.Key
		next := j.again(body, j.s, func(c *Config) { c.Incarnation, c.Journal, c.JournalBase = from+1, entries, j.base })
		if body, _, err = next.Encoder().Encode(); err != nil { // the keys survive a further restart
			t.Fatal(err)
		}
		next = next.again(body, j.s, func(c *Config) { c.Journal = nil })
		next.saves()
		if issued, got := next.issued(), next.attempts(); issued != "1 tasks" || len(got) != 1 || got[0].Task.Key != key {
			t.Errorf("from a journal: %t; it has issued %q and runs %+v, want only a task with key %s", fromJournal, issued, got, key)
		}
	}
}
