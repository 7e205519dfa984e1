package actor

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// waker is the smallest handler that may have alarms.
type waker struct{ rooms.Base }

func (*waker) Timer(rooms.Room, string) {}

func wakerConfig(t *testing.T, d rooms.Durability) Config {
	t.Helper()
	kind, err := rooms.Kind{Name: "k", New: func() rooms.Handler { return &waker{} }, Durability: d}.Checked()
	if err != nil {
		t.Fatal(err)
	}
	return Config{Kind: &kind, Room: "k/x", Incarnation: 1, Epoch: 1}
}

func TestAlarmsInCheckpointsAndJournals(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	now, cfg := time.Unix(1_900_000_000, 0), wakerConfig(t, rooms.Journal())
	due := now.Add(time.Hour)
	r, err := newRouted(cfg, now)
	must(err)
	format := func() (int, []byte) {
		t.Helper()
		body, cut, err := r.Encode()
		must(err)
		r.Saved(now, cut)
		var s saved
		must(decMode.Unmarshal(body, &s))
		return s.Format, body
	}
	r.SetTimer("early", time.Minute)
	if _, entries := r.Entries(); hasEntry(entries, EntryAlarm) {
		t.Error("a journal without alarms is marked")
	}
	must(r.SetAlarm("late", due))
	if _, entries := r.Entries(); !hasEntry(entries, EntryAlarm) {
		t.Error("older builds would replay the journal and drop its alarm")
	}
	n, body := format()
	summary, err := InspectCheckpoint(body)
	if must(err); n != extendedFormat || !summary.Alarm.Equal(due) || summary.Unfinished {
		t.Errorf("a checkpoint with an alarm has format %d and the summary %+v", n, summary)
	}

	r.record(Entry{Kind: EntryClock}) // the event in which the handler stops it
	r.StopTimer("late")
	if !r.Needs().Alarm.IsZero() || !r.Needs().StoredAlarm.Equal(due) {
		t.Errorf("before the removal is durable, the next alarm is %v, and %v in the store", r.Needs().Alarm, r.Needs().StoredAlarm)
	}
	cfg.MigrationState, err = r.Pack(now)
	must(err)
	if n, cfg.Saved = format(); n != checkpointFormat || !r.Needs().StoredAlarm.IsZero() {
		t.Errorf("without alarms, the format is %d, and the next stored alarm %v", n, r.Needs().StoredAlarm)
	}
	cfg.Epoch++
	r, err = newRouted(cfg, now)
	if must(err); !r.Needs().StoredAlarm.Equal(due) {
		t.Errorf("after a handover, which stores nothing, the next stored alarm is %v", r.Needs().StoredAlarm)
	}
}
