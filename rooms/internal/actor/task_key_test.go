package actor

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
)

// openAsker opens a created room that asks for a task at each input.
func openAsker(t *testing.T, d rooms.Durability) *stage {
	s := &script{input: func(r rooms.Room, _ rooms.Member, data []byte) {
		if err := rooms.RunTask(r, "do", data); err != nil {
			t.Error(err)
		}
	}}
	return open(t, s, func(c *Config) {
		c.Incarnation, c.Epoch, c.Kind.Durability = 5, 5, d
		c.Kind.Tasks = map[string]rooms.TaskFunc{"do": func(context.Context, rooms.Task) ([]byte, error) { return nil, nil }}
	})
}

// keyOfNext asks for a task, stores the room as a host would, and returns the key with which the task is run.
func (st *stage) keyOfNext(payload string) string {
	st.t.Helper()
	if err := st.api.RunTask("do", []byte(payload)); err != nil {
		st.t.Fatal(err)
	}
	if st.Urgent() {
		st.saves()
	}
	st.appends()
	due := st.attempts()
	if len(due) != 1 {
		st.t.Fatalf("%d tasks are run", len(due))
	}
	return due[0].Task.Key
}

// appends stores the entries that the room has recorded, and returns them.
func (st *stage) appends() [][]byte {
	_, entries := st.Entries()
	st.Appended(st.now, st.Commit().LastEntry())
	return entries
}

// withoutTasks returns the checkpoint that a build without tasks would make of a room.
func (st *stage) withoutTasks() []byte {
	does, tasks := st.cfg.Kind.Tasks, st.tasks
	defer func() { st.cfg.Kind.Tasks, st.tasks = does, tasks }()
	st.cfg.Kind.Tasks, st.tasks = nil, nil
	return st.saves()
}

func TestFirstTaskKeepsItsKeyAfterRewind(t *testing.T) {
	for name, d := range map[string]rooms.Durability{"checkpoint": rooms.Checkpoint(time.Second), "journal": rooms.Journal()} {
		for from, stored := range map[string]func(*stage) []byte{
			"nothing":                    func(*stage) []byte { return nil },
			"checkpoint":                 (*stage).saves,
			"checkpoint without numbers": (*stage).withoutTasks,
		} {
			t.Run(name+"/"+from, func(t *testing.T) {
				st := openAsker(t, d)
				body := stored(st)
				key := st.keyOfNext("x")
				for later := range 2 {
					next := st.again(body, st.s, func(c *Config) { c.Epoch += 1 << later })
					if got := next.keyOfNext("x"); got != key {
						t.Errorf("the same task has key %s, and had %s", got, key)
					}
					if next.keyOfNext("x") == key {
						t.Error("the next task has the key of the first")
					}
				}
				if st.again(body, st.s, nil).keyOfNext("y") == key {
					t.Error("another task in its place has the same key")
				}
			})
		}
	}
}

// A build without tasks drops the room's task numbers. That is no rewind: an equal task after it is a new one.
func TestKeysAreNotReusedAfterBuildWithoutTasks(t *testing.T) {
	st := openAsker(t, rooms.Checkpoint(time.Second))
	key := st.keyOfNext("x")
	old := st.again(st.saves(), st.s, nil)
	if old.again(old.withoutTasks(), st.s, nil).keyOfNext("x") == key {
		t.Error("a new task has the key of an earlier one")
	}
}

// A replay numbers a first task by the epoch in which it was asked for, as released builds do. A task that has another
// number is not run while a replay could still change its key.
func TestFirstTaskInLaterEpochWaitsForCheckpoint(t *testing.T) {
	st := openAsker(t, rooms.Journal())
	entries := st.appends()
	next := st.again(nil, st.s, func(c *Config) { c.Journal = entries })
	next.joins(next.a, 1)
	next.input(next.a, 1, 1, 1, "x")
	entries = append(entries, next.appends()...)
	if due := next.requests(next.now).tasks; len(due) != 0 || !next.Urgent() {
		t.Errorf("%d tasks are run ahead of the checkpoint; it is urgent: %v", len(due), next.Urgent())
	}
	last := next.again(nil, st.s, func(c *Config) { c.Journal = entries })
	last.appends()
	if due := last.requests(last.now).tasks; len(due) != 1 || due[0].N != uint64(next.cfg.Epoch)+1 {
		t.Errorf("replayed tasks of epoch %d: %+v", next.cfg.Epoch, due)
	}
}

// Builds without tasks refuse a journal that has an EntryTask.
func TestJournalShowsThatTasksWait(t *testing.T) {
	st := openAsker(t, rooms.Journal())
	st.joins(st.a, 1)
	entries := st.appends()
	isTask := func(b []byte) bool { return journal.Kind(b[0]) == journal.Task }
	if slices.ContainsFunc(entries, isTask) {
		t.Error("a room without tasks has an entry for them")
	}
	st.input(st.a, 1, 1, 1, "x")
	if entries = append(entries, st.appends()...); !slices.ContainsFunc(entries, isTask) {
		t.Error("nothing in the journal shows that a task waits")
	}
	due := st.requests(st.now).tasks
	next := st.again(nil, st.s, func(c *Config) { c.Journal = entries })
	next.appends()
	again := next.requests(next.now).tasks
	if len(due) != 1 || len(again) != 1 || due[0].Task.Key != again[0].Task.Key || next.Recovery().Diverged() != "" {
		t.Errorf("ran %+v, and after a replay %+v; diverged: %q", due, again, next.Recovery().Diverged())
	}
}

func TestStoredRoomWithTasksOnlyInItsJournalIsUnfinished(t *testing.T) {
	st := openAsker(t, rooms.Journal())
	st.joins(st.a, 1)
	body := st.saves()
	before, _ := InspectCheckpoint(body, st.appends()...)
	st.input(st.a, 1, 1, 1, "x")
	if after, err := InspectCheckpoint(body, st.appends()...); before.Unfinished || !after.Unfinished {
		t.Errorf("unfinished before the task: %t, after it: %t (%v)", before.Unfinished, after.Unfinished, err)
	}
}
