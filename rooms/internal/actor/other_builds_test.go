package actor

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/rooms/internal/mail"
)

// rejectingBuild is a build that reads nothing of any other.
type rejectingBuild compat.ID

func (b rejectingBuild) ID() compat.ID { return compat.ID(b) }

func (rejectingBuild) Check(compat.Payload) compat.Verdict {
	return compat.Verdict{Action: compat.Reject, Why: "no place"}
}

func roomOfBuild(t *testing.T, id compat.ID) *Room {
	b := builds{t: t, now: time.Now()}
	b.run(payer(nil))
	b.env.Host.Builds = rejectingBuild(id)
	return b.Room
}

func TestOwnBuildIsNotChecked(t *testing.T) {
	r, packet, message := roomOfBuild(t, 7), new(mail.Packet), &mail.Message{Data: []byte(`{}`), Author: 7}
	allocations := testing.AllocsPerRun(10, func() {
		received, _ := r.mail.ScreenMessage(packet, message, mail.Event{})
		resolved, _ := r.mail.ScreenOutcome(message, mail.Event{Stamp: 7, Data: message.Data}, true)
		if received.Skipped || resolved.Skipped {
			t.Error("the build's own data was checked")
		}
	})
	if allocations > 0 {
		t.Errorf("a message and its reply take %v allocations", allocations)
	}
}

func TestReplyThatCannotBeKeptStaysWithItsTarget(t *testing.T) {
	r, sent, reply := roomOfBuild(t, 7), &mail.Message{Author: 7}, mail.Event{Stamp: 8, Data: []byte(`{}`)}
	if e, held := r.mail.ScreenOutcome(sent, reply, false); !e.Skipped || held != "" {
		t.Errorf("got %+v, held for %q; want it kept", e, held)
	}
	for r.retry.Fits(rooms.MaxMessageBytes) {
		r.retry.Keep(poison.ID{}, checkpoint.Delivery{Kind: poison.Timer, Data: make([]byte, 32<<10)}, false)
	}
	if _, held := r.mail.ScreenOutcome(sent, reply, false); held == "" {
		t.Error("the reply is not held")
	}
}
