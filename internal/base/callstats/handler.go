package callstats

import "strings"

// Handler identifies a function of the game.
type Handler struct {
	Kind string `json:"kind,omitempty"` // empty for an HTTP route
	// Name is input, join, request, message, command, configure, admit or http, or else one that returns no error, such
	// as tick.
	Name string `json:"handler"`
	Type string `json:"type,omitempty"` // the Go type that a typed handler takes, or the pattern of an HTTP route
}

// String returns a phrase such as "input Step of kind field".
func (h Handler) String() string {
	if h.Kind == "" {
		return "HTTP route " + h.Type
	}
	return strings.TrimSpace(h.Name+" "+h.Type) + " of kind " + h.Kind
}

// Topic returns the topic of an event of the handler.
func (h Handler) Topic(e EventType) Topic {
	return Topic{h.Kind, e, strings.TrimSpace(h.Name + " " + h.Type)}
}

// Calls counts the calls of a handler.
type Calls struct {
	Handler
	Calls   int64 `json:"calls"`
	Errors  int64 `json:"errors,omitempty"`  // the Calls that returned an error other than a rooms.Refusal
	Invalid int64 `json:"invalid,omitempty"` // players' data that did not reach the handler; not part of Calls
	// Seconds is an estimate of the time spent in the handler, from samples.
	Seconds float64 `json:"seconds,omitempty"`
	// Text is the most frequent text of recent errors. It may contain what players have sent.
	Text string `json:"text,omitempty"`
}
