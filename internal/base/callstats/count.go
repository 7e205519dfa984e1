package callstats

// EventType is a type of event by which a build is judged. Its value is the first part of a finding's name.
type EventType string

// The events that hosts count. Each comment says what [Count.Others] counts, and what [Topic.Of] is.
const (
	Errors      EventType = "errors"      // calls without an error; the handler's name and type
	Undecodable EventType = "undecodable" // data that reached its handler; the handler's name
	RoomFailed  EventType = "failed"      // nothing; what the rooms did, such as "panicked"
	Panicked    EventType = "panicked"    // nothing; the handler's name and type. These are the RoomFailed of players' actions
)

// Topic is an event in one part of a game.
type Topic struct {
	Kind  string    `json:"kind,omitempty"`
	Event EventType `json:"event"`
	Of    string    `json:"of,omitempty"`
}

// Count says how often an event has occurred.
type Count struct {
	Topic
	Events int64 `json:"events,omitempty"`
	// Repeats counts the Events that came from the same few players as those before them.
	Repeats int64  `json:"repeats,omitempty"`
	Others  int64  `json:"others,omitempty"` // occasions on which the event did not occur
	Text    string `json:"text,omitempty"`   // of the most frequent recent event; may contain what players have sent
}

// Share returns the fraction of the occasions on which the event occurred, or 0 if there were none.
func (c Count) Share() float64 { return float64(c.Events) / float64(max(1, c.Events+c.Others)) }
