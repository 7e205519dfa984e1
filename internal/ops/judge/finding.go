package judge

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/base/callstats"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

// Finding is one thing that speaks against a build.
type Finding struct {
	callstats.Topic
	Text string // names the kind and the cause; what players may have written is quoted
}

// New returns a finding about a kind, or about HTTP routes if kind is empty.
func New(e callstats.EventType, kind, text string) Finding {
	return Finding{callstats.Topic{Kind: kind, Event: e}, text}
}

// Name returns the name by which an operator accepts a finding: EVENT:KIND, or EVENT:http for routes. It is the same on all hosts
// and in every attempt.
func Name(t callstats.Topic) string { return string(t.Event) + ":" + cmp.Or(t.Kind, "http") }

// acceptable lists the events of findings.
var acceptable = []callstats.EventType{api.Lost, api.Retired, api.Expired, callstats.Errors, callstats.Undecodable, api.Slow}

// CheckName returns an error if no finding can have a name.
func CheckName(name string) error {
	event, kind, _ := strings.Cut(name, ":")
	switch {
	case !slices.Contains(acceptable, callstats.EventType(event)):
		return fmt.Errorf("%q: want a finding such as retired:KIND, which begins with one of %v", name, acceptable)
	case wire.CheckKind(kind) != nil:
		return fmt.Errorf("%q: want %s:KIND", name, event)
	}
	return nil
}

// Accepted holds the names of the findings that the operator intends.
type Accepted []string

// Has reports whether findings about a topic are accepted.
func (a Accepted) Has(t callstats.Topic) bool { return slices.Contains(a, Name(t)) }

// HasAny reports whether an event is accepted in some kind.
func (a Accepted) HasAny(e callstats.EventType) bool {
	return slices.ContainsFunc(a, func(name string) bool { return strings.HasPrefix(name, string(e)+":") })
}

// Check returns an error with the findings that are not accepted, or nil. [Names] finds them in it.
func (a Accepted) Check(found ...Finding) error {
	open := slices.DeleteFunc(slices.Clone(found), func(f Finding) bool { return a.Has(f.Topic) })
	if len(open) == 0 {
		return nil
	}
	var h Halt
	var lines []string
	for _, f := range open {
		h.Names = append(h.Names, Name(f.Topic))
		lines = append(lines, f.String())
	}
	h.Text = strings.Join(lines, "\n")
	return &h
}

// String returns the finding's text and name.
func (f Finding) String() string { return f.Text + " [" + Name(f.Topic) + "]" }

// Halt is the error of a deploy that would proceed if some findings were accepted.
type Halt struct {
	Text  string
	Names []string
}

func (h *Halt) Error() string { return h.Text }

// Names returns the names of the findings that have caused err, if any have.
func Names(err error) []string {
	var names []string
	switch e := err.(type) { // errors.AsType would find only the first of joined errors
	case *Halt:
		names = e.Names
	case interface{ Unwrap() error }:
		names = Names(e.Unwrap())
	case interface{ Unwrap() []error }:
		for _, part := range e.Unwrap() {
			names = append(names, Names(part)...)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// RejectsClients reports whether the finding of that name means that a build rejects what clients send.
func RejectsClients(name string) bool {
	return strings.HasPrefix(name, string(callstats.Undecodable)+":")
}
