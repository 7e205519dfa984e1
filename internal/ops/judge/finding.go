package judge

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/ops/api"
)

// Finding is one thing that speaks against a build.
type Finding struct {
	api.Topic
	Text string // names the kind and the cause; what players may have written is quoted
}

// New returns a finding about a kind, or about a whole host if kind is empty.
func New(e api.EventType, kind, text string) Finding {
	return Finding{api.Topic{Kind: kind, Event: e}, text}
}

var word = regexp.MustCompile(`[\pL\pN_.-]+`)

// Name returns the name by which an operator accepts a finding: EVENT, EVENT:KIND or EVENT:KIND/HANDLER. It is the same on
// all hosts and in every attempt.
func Name(t api.Topic) string {
	path := strings.Trim(t.Kind+"/"+strings.Join(word.FindAllString(t.Of, -1), "-"), "/")
	return strings.TrimSuffix(string(t.Event)+":"+path, ":")
}

// acceptable lists the events of findings. Only releases before 0.13.0 find api.Misfit, but scripts may still accept it.
var acceptable = []api.EventType{
	api.Errors, api.Undecodable, api.TransferFailed, api.MessageFailed, api.Slow, api.Memory, api.Goroutines,
	api.Refused, api.Kicked, api.Closed, api.Misfit, api.Sent, api.Logged, api.Retired, api.Expired,
}

// CheckName returns an error if no finding can have a name.
func CheckName(name string) error {
	before, kind, _ := strings.Cut(name, ":")
	event := api.EventType(before)
	ofHost := event == api.Memory || event == api.Goroutines
	switch {
	case !slices.Contains(acceptable, event):
		return fmt.Errorf("%q: want a finding such as retired:KIND, which begins with one of %v", name, acceptable)
	case ofHost && name != before:
		return fmt.Errorf("%q: want %s, without a kind", name, event)
	case !ofHost && kind == "":
		return fmt.Errorf("%q: want %s:KIND", name, event)
	}
	return nil
}

// Accepted holds the names of the findings that the operator intends. EVENT:KIND covers all handlers of the kind.
type Accepted []string

// Has reports whether findings about a topic are accepted.
func (a Accepted) Has(t api.Topic) bool {
	return slices.Contains(a, Name(t)) || slices.Contains(a, Name(api.Topic{Kind: t.Kind, Event: t.Event}))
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
func RejectsClients(name string) bool { return strings.HasPrefix(name, string(api.Undecodable)+":") }
