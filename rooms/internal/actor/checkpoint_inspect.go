package actor

import (
	"fmt"
	"math"
	"slices"
	"time"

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
	state       rawState
}

// SavedMember is a member in a checkpoint.
type SavedMember struct {
	ID   wire.MemberID
	User string
}

// InspectCheckpoint summarizes the body of a checkpoint, which is nil for a room that
// has none, and the journal that follows it.
func InspectCheckpoint(body []byte, journal ...[]byte) (l CheckpointSummary, err error) {
	body, _, journal = Fold(body, 0, journal)
	s := new(saved)
	if body != nil {
		if s, err = decodeCheckpoint(body); err != nil {
			return l, err
		}
	}
	var n needs
	(*Room)(nil).eachPart(allParts, func(p part) { n.add(p.stored(s, journal)) })
	l = CheckpointSummary{Unfinished: n.flags&needDue != 0, Alarm: n.alarm.time(), Outbox: s.Messages.Pending(),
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

// hasEntry reports whether a journal has an entry of the given kind, or one that looks like it and is damaged.
func hasEntry(journal [][]byte, kind EntryKind) bool {
	return slices.ContainsFunc(journal, func(b []byte) bool {
		e, _ := DecodeEntry(0, b)
		return e.Kind == kind
	})
}

// MinStateBytes returns the least size of the JSON for State, and takes no memory.
func (l *CheckpointSummary) MinStateBytes() int { return codec.MinJSONBytes(l.state) }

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
