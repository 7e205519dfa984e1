// Package right has correct code that resembles mistakes.
package right

import (
	"context"
	"crypto/rand"
	"sync"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

func Kinds() []rooms.Kind {
	stateless := &relay{}
	return []rooms.Kind{
		relayKind("relays"),
		{Name: "relay", New: func() rooms.Handler { return stateless }, Routes: []rooms.Route{rooms.OnInput((*relay).Input)}},
		{Name: "lobby", New: func() rooms.Handler { return &lobby{} }, Durability: rooms.None(), Routes: []rooms.Route{rooms.OnInput((*lobby).invite)}},
		{
			Name: "table", New: func() rooms.Handler { return &table{} }, Durability: rooms.Journal(), Tells: []any{Won{}},
			Routes: []rooms.Route{rooms.OnInput((*table).OnPlay), rooms.OnMessage((*table).Update), rooms.OnReply((*table).told)},
			Tasks: map[string]rooms.TaskFunc{"clock": func(context.Context, rooms.Task) ([]byte, error) {
				return time.Now().MarshalText()
			}},
		},
	}
}

func relayKind(name string) rooms.Kind {
	return rooms.Kind{Name: name, New: func() rooms.Handler { return &relay{} }, Grace: time.Minute, MaxMembers: 60}
}

type relay struct{ rooms.Base }

func (*relay) Input(r rooms.Room, _ rooms.Member, data []byte) error { r.All().Send(data); return nil }

type lobby struct {
	rooms.Base
	codes []string
}

var (
	mu     sync.Mutex
	visits int
)

func (l *lobby) invite(rooms.Room, rooms.Member, []byte) error {
	l.codes = append(l.codes, rand.Text())
	mu.Lock()
	defer mu.Unlock()
	visits++
	return nil
}

type (
	Play   struct{}
	Won    struct{ Score int }
	Result struct{ Score, Rank int }
)

type table struct {
	rooms.Base
	state struct {
		Scores map[rooms.MemberID]int
		Order  []rooms.MemberID
		Code   string
		Effect int            `cbor:"-"`
		index  map[string]int `cbor:"-"`
	}
	buffer []byte
	nearby []rooms.Member
	dirty  bool
	cache  map[int]int
	users  map[string]bool
}

func (t *table) State() any         { return &t.state }
func (t *table) debug(r rooms.Room) { r.Log().Debug("unused") }

func (t *table) Start(r rooms.Room, _ rooms.Start) {
	t.state.index = map[string]int{}
	for m := range r.Members {
		t.add(m)
	}
}

func (t *table) Timer(r rooms.Room, name string) {
	seconds, results := 3, []Result{{}}
	for i, result := range results {
		result.Rank++
		results[i] = result
	}
	if name == "round" || name == "rounds" { // an earlier build has set the second
		r.SetTimer("round", time.Duration(seconds)*time.Second)
	}
}

func (t *table) add(m rooms.Member) { t.users[m.User()] = true }

func (t *table) Update(rooms.Room, string, Won) (Result, error) { return Result{}, nil }

func (t *table) told(rooms.Room, string, Won, struct{ Score float64 }, error) {}

func (t *table) OnPlay(r rooms.Room, m rooms.Member, _ Play) error {
	s := &t.state
	t.add(m)
	t.buffer, t.dirty, s.Effect = append(t.buffer[:0], 1), true, 1
	t.buffer = append(t.buffer, 2)
	s.index[m.User()]++
	if t.cache == nil {
		t.cache = map[int]int{}
	}
	for id := range s.Scores { // neither the order of a map nor numbers that cannot be repeated harm a journal
		s.Order, s.Code = append(s.Order, id), rand.Text()
		rooms.Tell(r, m, Won{s.Scores[id]})
	}
	t.nearby = append(t.nearby[:0], m)
	_ = rooms.RunTask(r, "clock", nil)
	_ = rooms.Transfer(r, rooms.To{Kind: "relays", Name: "tables"}, m)
	_ = rooms.Transfer(r, rooms.To{Kind: "elsewhere"}, m)
	return rooms.Send(r, "table/b", Won{})
}
