package actor

import (
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
	"github.com/limpet-games/limpet/wire"
)

// CheckpointSummary summarizes a checkpoint. Reading it does not require the
// kind's code.
type CheckpointSummary struct {
	Members []SavedMember
	// Tasks is the number of pending tasks. Unfinished is set if the room has
	// pending tasks, transfers or messages or is lasting, and so has work to do even without members.
	Tasks      int
	Unfinished bool
	Outbox     int       // messages that their targets have not acknowledged
	Exchanges  bool      // it has messages in progress, which includes those that wait for a deferred reply
	Alarm      time.Time // the earliest; zero if none is set
	LastTimer  time.Time // the latest; zero if none is set

	failedCalls int
	state       checkpoint.RawState
}

// SavedMember is a member in a checkpoint.
type SavedMember struct {
	ID   wire.MemberID
	User string
}

// InspectCheckpoint summarizes the body of a checkpoint, which is nil for a room that
// has none, and the journal that follows it.
func InspectCheckpoint(body []byte, entries ...[]byte) (l CheckpointSummary, err error) {
	body, _, entries = journal.Fold(body, 0, entries)
	s := new(checkpoint.Body)
	if body != nil {
		if s, err = checkpoint.Decode(body); err != nil {
			return l, err
		}
	}
	var n part.Needs
	for _, needs := range storedNeeds {
		n.Add(needs(s, entries))
	}
	l = CheckpointSummary{Unfinished: n.Has(part.Due), Alarm: n.Alarm.Time(), Outbox: s.Messages.Pending(),
		Exchanges: !s.Messages.Empty(), state: s.State}
	for _, m := range s.Members {
		l.Members = append(l.Members, SavedMember{m.ID, m.User})
	}
	if n := len(s.Timers); n > 0 {
		l.LastTimer = time.Unix(0, s.Timers[n-1].Due)
	}
	if s.Failed != nil {
		l.failedCalls = len(s.Failed.Calls)
	}
	if s.Tasks != nil {
		l.Tasks = len(s.Tasks.Waiting)
	}
	return l, nil
}

// MinStateBytes returns the least size of the JSON for State, and takes no memory.
func (l *CheckpointSummary) MinStateBytes() int { return codec.MinJSONBytes(l.state) }

// State returns the handler's state in a form that can be encoded as JSON, or
// nil if it has none.
func (l *CheckpointSummary) State() any {
	if len(l.state) == 0 {
		return nil
	}
	return checkpoint.PlainJSON(codec.Plain(l.state))
}

// HasLastWord reports whether a stored room of a kind would run the game's code if it expired.
func (l *CheckpointSummary) HasLastWord(k *rooms.Kind) (has bool) {
	if len(l.Members) > 0 || !l.LastTimer.IsZero() || l.failedCalls > 0 {
		return true
	}
	defer func() { has = recover() != nil || has }() // a panic in New is reported when the room starts
	_, has = k.New().(rooms.Stopper)
	return has
}
