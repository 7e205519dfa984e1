package actor

import (
	"fmt"
	"math"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/codec"
	"github.com/limpet-games/limpet/rooms/internal/deadline"
	"github.com/limpet-games/limpet/wire"
)

// CheckpointSummary summarizes a checkpoint. Reading it does not require the
// kind's code.
type CheckpointSummary struct {
	Members []SavedMember
	// Tasks is the number of pending tasks. Unfinished is set if the room has
	// pending tasks, transfers or messages, and so has work to do even without members.
	Tasks      int
	Unfinished bool
	Outbox     int       // messages that their targets have not acknowledged
	Alarm      time.Time // the earliest; zero if none is set

	state rawState
}

// SavedMember is a member in a checkpoint.
type SavedMember struct {
	ID   wire.MemberID
	User string
}

// InspectCheckpoint summarizes the body of a checkpoint.
func InspectCheckpoint(body []byte) (l CheckpointSummary, err error) {
	var s saved
	if err := decMode.Unmarshal(body, &s); err != nil {
		return l, err
	}
	if err := checkFormat(s.Format); err != nil {
		return l, err
	}
	if err := s.flagAlarms(); err != nil {
		return l, err
	}
	l = CheckpointSummary{Outbox: s.Messages.Pending(), state: s.State}
	for _, t := range s.Timers {
		if t.alarm {
			l.Alarm = deadline.Earlier(l.Alarm, time.Unix(0, t.Due))
		}
	}
	for _, m := range s.Members {
		l.Members = append(l.Members, SavedMember{m.ID, m.User})
	}
	if s.Tasks != nil {
		l.Tasks = len(s.Tasks.Waiting)
	}
	l.Unfinished = s.Format == tasksFormat || l.Tasks > 0 || s.InFlight() || s.Messages.Busy()
	return l, nil
}

// State returns the handler's state in a form that can be encoded as JSON, or
// nil if it has none.
func (l *CheckpointSummary) State() any {
	if len(l.state) == 0 {
		return nil
	}
	return PlainJSON(codec.Plain(l.state))
}

// PlainJSON makes a decoded CBOR value encodable as JSON. It converts map keys,
// byte slices, NaN and infinities to strings.
func PlainJSON(v any) any {
	switch v := v.(type) {
	case map[any]any:
		m := make(map[string]any, len(v))
		for k, x := range v {
			m[fmt.Sprint(k)] = PlainJSON(x)
		}
		return m
	case []any:
		for i := range v {
			v[i] = PlainJSON(v[i])
		}
		return v
	case []byte:
		return string(v)
	case float64:
		if math.IsNaN(v) || math.IsInf(v, 0) {
			return fmt.Sprint(v)
		}
	}
	return v
}
