// Package methods gives the handlers of tests their routes, by the names of their methods. Most of them take plain text, and
// would otherwise each repeat the same list.
package methods

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/limpet-games/limpet/rooms"
)

// Handler is a handler with the usual methods. A wrapper that embeds it keeps those and hides the others.
type Handler interface {
	joiner
	inputter
}

type (
	joiner interface {
		rooms.Handler
		Join(rooms.Room, rooms.Member, []byte) error
	}
	admitter interface {
		JoinAdmitted(r rooms.Room, m rooms.Member, data, admitted []byte) error
	}
	inputter interface {
		rooms.Handler
		Input(rooms.Room, rooms.Member, []byte)
	}
	requester interface {
		rooms.Handler
		Request(rooms.Room, rooms.Member, []byte) ([]byte, error)
	}
	receiver interface {
		rooms.Handler
		Receive(rooms.Room, rooms.Message) ([]byte, error)
	}
	replier interface {
		rooms.Handler
		Reply(rooms.Room, rooms.Message, []byte, error)
	}
	commander interface {
		rooms.Handler
		Command(rooms.Room, []byte) ([]byte, error)
	}
	configurer interface {
		rooms.Handler
		Configure(rooms.Room, []byte) error
	}
)

// Routed returns k with a route for each of the methods Join, Input, Request, Receive, Reply, Command and Configure that its
// handler has, unless k already has one in that place. It calls k.New. After a change of New, call it again.
func Routed(k rooms.Kind) rooms.Kind {
	h := newHandler(k)
	for _, m := range []struct {
		has   bool
		route rooms.Route
	}{
		{is[joiner](h), rooms.OnJoin(joiner.Join)},
		{is[inputter](h), rooms.OnInput(input)},
		{is[requester](h), rooms.OnRequest(requester.Request)},
		{is[receiver](h), rooms.OnMessage(receive)},
		{is[replier](h), rooms.OnReply(reply)},
		{is[commander](h), rooms.OnCommand(commander.Command)},
		{is[configurer](h), rooms.OnConfigure(configurer.Configure)},
	} {
		if !m.has {
			k.Routes = slices.DeleteFunc(slices.Clone(k.Routes), func(r rooms.Route) bool { return same(r, m.route) })
		} else if !slices.ContainsFunc(k.Routes, func(r rooms.Route) bool { return collide(r, m.route) }) {
			k.Routes = append(slices.Clip(k.Routes), m.route)
		}
	}
	return k
}

// Admitting is like Routed, but calls admit before each join. A handler gets the result if it has the method JoinAdmitted,
// which is then called instead of Join.
func Admitting(k rooms.Kind, admit func(context.Context, rooms.Applicant) ([]byte, error)) rooms.Kind {
	join := rooms.OnAdmit(admit, func(h rooms.Handler, r rooms.Room, m rooms.Member, data, admitted []byte) error {
		switch h := h.(type) {
		case admitter:
			return h.JoinAdmitted(r, m, data, admitted)
		case joiner:
			return h.Join(r, m, data)
		}
		return nil
	})
	k.Routes = append(slices.DeleteFunc(slices.Clone(k.Routes), func(r rooms.Route) bool { return same(r, rooms.OnJoin(joiner.Join)) }), join)
	return Routed(k)
}

// Lead starts a transfer as rooms.Lead of 0.13.0 did, for the tests of hosts that meet one in the store. It
// returns the target's name.
func Lead(r rooms.Room, to rooms.To, members ...rooms.Member) (string, error) {
	l, ok := r.(interface {
		StartLead(rooms.To, []rooms.Member) (string, error)
	})
	if !ok {
		return "", errors.New("this Room cannot lead")
	}
	return l.StartLead(to, members)
}

func input(h inputter, r rooms.Room, m rooms.Member, data []byte) error {
	h.Input(r, m, data)
	return nil
}

func receive(h receiver, r rooms.Room, from string, data []byte) ([]byte, error) {
	return h.Receive(r, rooms.Message{From: from, To: r.Kind() + "/" + r.Name(), Data: data})
}

func reply(h replier, r rooms.Room, to string, sent, reply []byte, err error) {
	h.Reply(r, rooms.Message{From: r.Kind() + "/" + r.Name(), To: to, Data: sent}, reply, err)
}

// newHandler returns nil if New is missing or panics, which the test is then about.
func newHandler(k rooms.Kind) rooms.Handler {
	defer func() { _ = recover() }()
	return k.New()
}

func is[T any](h rooms.Handler) bool {
	_, ok := h.(T)
	return ok
}

// same reports whether two routes have the same function. Their texts have its address.
func same(a, b rooms.Route) bool { return fmt.Sprint(a) == fmt.Sprint(b) }

// collide reports whether a kind cannot have both routes.
func collide(a, b rooms.Route) bool {
	_, err := rooms.Kind{Name: "k", New: func() rooms.Handler { return rooms.Base{} }, Routes: []rooms.Route{a, b}}.Checked()
	return err != nil
}
