package idle

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/engine/reminder"
)

// room is one that every attach is for, with an EmptyAfter of a minute.
type room struct {
	needs    actor.Needs
	admitted bool
}

func (r room) Needs() actor.Needs            { return r.needs }
func (r room) EmptyAfter(bool) time.Duration { return time.Minute }
func (r room) Clock(now time.Time) time.Time { return now }
func (r room) Admitted() bool                { return r.admitted }
func (r room) HasRedirects() bool            { return false }
func (r room) MayBeFor(*peer.Attach) bool    { return true }
func (r room) UsedByMessages() bool          { return false }
func (r room) RejectedCreator() bool         { return true }

func TestOnlyARoomThatHasAdmittedNobodyIsDeleted(t *testing.T) {
	for name, c := range map[string]struct {
		attaches []room
		want     Usage
	}{
		"rejected":               {[]room{{}}, Refused},
		"rejected, with a task":  {[]room{{needs: actor.Needs{Due: true}}}, Unused},
		"admitted, and rejected": {[]room{{admitted: true}, {}}, Used},
	} {
		w := Created()
		for _, r := range c.attaches {
			w.Attached(r, nil)
		}
		if w.Usage() != c.want {
			t.Errorf("%s: usage %d, want %d", name, w.Usage(), c.want)
		}
	}
	var restored Watch
	restored.Exchanged(room{})
	if restored.Usage() != Used {
		t.Error("a message that a used room rejects deletes it")
	}
}

func TestRoomRestsAfterItsLastUseUnlessAnAlarmIsNear(t *testing.T) {
	var w Watch
	began := time.Now().Add(time.Hour)
	w.Step(began, false, false)
	w.Step(began.Add(time.Second), false, true)
	w.Step(began.Add(2*time.Second), false, false)
	want := began.Add(time.Second + time.Minute)
	if got := w.RestAt(room{needs: actor.Needs{Alarm: want.Add(alarmHorizon)}}); !got.Equal(want) {
		t.Errorf("it rests after %v", got.Sub(began))
	}
	if !w.RestAt(room{needs: actor.Needs{Alarm: want.Add(reminder.AlarmLead)}}).IsZero() {
		t.Error("it rests just before its alarm")
	}
	w.Step(began.Add(3*time.Second), true, false)
	if !w.RestAt(room{}).IsZero() {
		t.Error("it rests while it is in use")
	}
}
