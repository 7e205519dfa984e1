package actor

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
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
	r, err := New(cfg, now)
	must(err)
	format := func() (int, []byte) {
		t.Helper()
		body, cut, err := r.Encoder().Encode()
		must(err)
		r.Saved(now, cut)
		var s checkpoint.Body
		must(codec.Decoding.Unmarshal(body, &s))
		return s.Format, body
	}
	r.API().SetTimer("early", time.Minute)
	if _, entries := r.Entries(); journal.Has(entries, journal.Alarm) {
		t.Error("a journal without alarms is marked")
	}
	must(r.api.SetAlarm("late", due))
	if _, entries := r.Entries(); !journal.Has(entries, journal.Alarm) {
		t.Error("older builds would replay the journal and drop its alarm")
	}
	n, body := format()
	summary, err := InspectCheckpoint(body)
	if must(err); n != checkpoint.ExtendedFormat || !summary.Alarm.Equal(due) || summary.Unfinished {
		t.Errorf("a checkpoint with an alarm has format %d and the summary %+v", n, summary)
	}

	r.env.Record(journal.Entry{Kind: journal.Clock}) // the event in which the handler stops it
	r.API().StopTimer("late")
	if !r.Needs().Alarm.IsZero() || !r.Needs().StoredAlarm.Equal(due) {
		t.Errorf("before the removal is durable, the next alarm is %v, and %v in the store", r.Needs().Alarm, r.Needs().StoredAlarm)
	}
	cfg.MigrationState, err = r.Pack(now)
	must(err)
	if n, cfg.Saved = format(); n != checkpoint.BaseFormat || !r.Needs().StoredAlarm.IsZero() {
		t.Errorf("without alarms, the format is %d, and the next stored alarm %v", n, r.Needs().StoredAlarm)
	}
	cfg.Epoch++
	r, err = New(cfg, now)
	if must(err); !r.Needs().StoredAlarm.Equal(due) {
		t.Errorf("after a handover, which stores nothing, the next stored alarm is %v", r.Needs().StoredAlarm)
	}
}
