package coins

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// Sent returns the number of payments that the purse has sent.
func (s *State) Sent() (n int) {
	for _, out := range s.Out {
		n += out.Last
	}
	return n
}

// Undelivered returns the payments without an outcome, except those that their targets were asked to defer.
func (s *State) Undelivered() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Pending)), func(key string) bool {
		return payment{verb: s.Pending[key].Verb}.isDeferred()
	})
}

type purse struct {
	rooms.Base
	state State
}

// tickingPurse pays in ticks, which have no journal entries of their own.
type tickingPurse struct{ *purse }

func (p tickingPurse) Tick(r rooms.Room, _ time.Duration) {
	if r.Now().UnixMilli() >= p.state.Next {
		p.play(r)
	}
}

func (p *purse) State() any { return &p.state }

func (p *purse) problem(format string, args ...any) {
	if len(p.state.Problems) < 5 {
		p.state.Problems = append(p.state.Problems, fmt.Sprintf(format, args...))
	}
}

func (p *purse) Command(r rooms.Room, data []byte) ([]byte, error) {
	var c Command
	if err := json.Unmarshal(data, &c); err != nil {
		return nil, err
	}
	if c.For > 0 {
		p.state.Play, p.state.Until = c, r.Now().Add(c.For).UnixMilli()
		p.play(r)
	}
	if c.Poison != "" {
		p.pay(r, c.Poison, Pending{Verb: poison})
	}
	if c.For > 0 || c.Poison != "" {
		return nil, nil
	}
	return json.Marshal(&p.state)
}

// Request pays the purse that the request's first word names. When that has replied, the response repeats the request.
func (p *purse) Request(r rooms.Room, _ rooms.Member, data []byte) ([]byte, error) {
	to, _, _ := strings.Cut(string(data), " ")
	if !p.pay(r, to, Pending{Verb: echo, Request: string(rooms.Defer(r)), Data: string(data)}) {
		return nil, rooms.Refuse("the outbox is full")
	}
	return nil, nil
}

var verbs = []string{take, take, take, echo, echo, echo, refuse, echoLater, refuseLater}

// play sends a burst of payments.
func (p *purse) play(r rooms.Room) {
	s := &p.state
	if r.Now().UnixMilli() >= s.Until {
		return
	}
	to := s.Play.Peers[r.Rand().IntN(len(s.Play.Peers))]
	for range 1 + r.Rand().IntN(2*s.Play.Burst) {
		verb := verbs[r.Rand().IntN(len(verbs))]
		if isPurse(to) && s.Out[to].Last == 0 { // a room that rejects the message that created it is not kept
			verb = take
		}
		p.pay(r, to, Pending{Verb: verb})
	}
	wait := time.Duration(r.Rand().Int64N(int64(2 * s.Play.Every)))
	if s.Next = r.Now().Add(wait).UnixMilli(); r.Kind() != "ticking-purse" {
		r.SetTimer("play", wait)
	}
}

func (p *purse) pay(r rooms.Room, to string, what Pending) bool {
	s := &p.state
	out := s.Out[to]
	m := payment{verb: what.Verb, n: out.Last + 1, coins: 1 + r.Rand().IntN(100)}
	if strings.HasPrefix(to, "volatile") {
		m.coins = 0
	}
	if err := rooms.Send(r, to, m.encode()); err != nil {
		if !errors.Is(err, rooms.ErrOutboxFull) {
			p.problem("send: %v", err)
		}
		return false
	}
	out.Last++
	s.Out[to], s.Pending[fmt.Sprint(to, " ", m.n)], s.Coins = out, what, s.Coins-m.coins
	return true
}

func (p *purse) Receive(r rooms.Room, from string, data []byte) ([]byte, error) {
	m := decode(data)
	if m.verb == gift {
		p.state.Coins += m.coins
		return nil, nil
	}
	in := p.state.In[from]
	if m.n != in.Last+1 {
		p.problem("got payment %d of %s after %d", m.n, from, in.Last)
	}
	if in.Last = m.n; !strings.HasPrefix(m.verb, refuse) {
		in.Coins, p.state.Coins = in.Coins+m.coins, p.state.Coins+m.coins
	}
	p.state.In[from] = in
	return respond(r, m)
}

// respond returns a payment's outcome, or defers it to a timer.
func respond(r rooms.Room, m payment) ([]byte, error) {
	switch m.verb {
	case take:
		return nil, nil
	case echo:
		return []byte(strconv.Itoa(m.n)), nil
	case refuse:
		return nil, rooms.Refuse(strconv.Itoa(m.n))
	}
	m.verb = strings.TrimSuffix(m.verb, "-later")
	id := rooms.Defer(r)
	if m.n%maxLater != 0 { // respond in this event, as a room may have only so many timers
		reply, err := respond(r, m)
		return nil, rooms.Respond(r, id, reply, err)
	}
	r.SetTimer(fmt.Sprintf("%s %s", id, m.encode()), time.Duration(r.Rand().IntN(3000))*time.Millisecond)
	return nil, nil
}

// maxLater says that one in so many deferred payments waits for a timer.
const maxLater = 3

func (p *purse) Timer(r rooms.Room, name string) {
	id, text, deferred := strings.Cut(name, " ")
	if !deferred {
		p.play(r)
		return
	}
	reply, err := respond(r, decode([]byte(text)))
	if err := rooms.Respond(r, rooms.ResponseID(id), reply, err); err != nil {
		p.problem("respond to %q: %v", text, err)
	}
}

func (p *purse) Reply(r rooms.Room, to string, payload []byte, reply []byte, err error) {
	s, m := &p.state, decode(payload)
	key, out := fmt.Sprint(to, " ", m.n), s.Out[to]
	pending, waits := s.Pending[key]
	if delete(s.Pending, key); !waits {
		p.problem("got a second outcome of %s", key)
	}
	if !m.isDeferred() {
		if m.n <= out.Resolved {
			p.problem("got the outcome of %s after that of %d", key, out.Resolved)
		}
		out.Resolved = m.n
	}
	if err != nil {
		s.Coins += m.coins
	} else {
		out.Coins += m.coins
	}
	s.Out[to] = out
	if !isExpected(to, m, reply, err) {
		p.problem("the outcome of %s (%s) is %q, %v", key, m.verb, reply, err)
	}
	if pending.Request != "" {
		_ = rooms.Respond(r, rooms.ResponseID(pending.Request), []byte(pending.Data), err) // the player may have left
	}
}

func isExpected(to string, m payment, reply []byte, err error) bool {
	refusal, refused := errors.AsType[*rooms.Refusal](err)
	switch {
	case errors.Is(err, rooms.ErrNoRoom):
		return !isPurse(to)
	case m.verb == poison:
		return err != nil && !refused
	case strings.HasPrefix(m.verb, refuse):
		return refused && refusal.Text == strconv.Itoa(m.n)
	case m.verb == take:
		return err == nil && len(reply) == 0
	}
	return err == nil && string(reply) == strconv.Itoa(m.n)
}
