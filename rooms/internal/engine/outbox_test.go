package engine

import (
	"slices"
	"testing"
)

// calledLink notes how it is used.
type calledLink struct {
	discard
	calls []string
}

func (l *calledLink) Send(uint8, []byte, []byte) error {
	l.calls = append(l.calls, "send")
	return nil
}

func (l *calledLink) Queue(uint8, []byte, []byte) (bool, error) {
	l.calls = append(l.calls, "queue")
	return true, nil
}

func (l *calledLink) Flush() { l.calls = append(l.calls, "flush") }

func TestRoomWritesAnswersItselfAndLeavesTheRestToTheLink(t *testing.T) {
	p, l := newInputPath(t), new(calledLink)
	p.host.gateways.gateway(discard{}, false).link.conn = l
	p.batch(t, 2)
	if got := slices.Compact(l.calls); !slices.Equal(got, []string{"queue", "flush"}) {
		t.Errorf("answers to inputs: %v", got)
	}
	l.calls = nil
	p.room.actor.API().All().Ephemeral([]byte("as at a tick"))
	p.step(t)
	if got := slices.Compact(l.calls); !slices.Equal(got, []string{"send"}) {
		t.Errorf("what the room says by itself: %v", got)
	}
}
