//go:build linux

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/matchmaking"
)

// ticketsPerRound are divided among different queues, so that the CPU cannot learn a small one's branches.
const ticketsPerRound = 100_000

// matchmakingCommand measures the queue's handler, up to its calls of Transfer.
func matchmakingCommand(r *runner, _ *flags) action {
	return func(context.Context) error {
		for _, mix := range []struct {
			name  string
			sizes []int // of parties, drawn with equal probability
		}{
			{"solo players", []int{1}},
			{"players and parties", []int{1, 1, 1, 1, 1, 1, 2, 2, 3, 4, 5}},
			{"parties that never fit", []int{2, 4}},
		} {
			rng := rand.New(rand.NewPCG(1, 1))
			for range r.rounds {
				small, _, errSmall := timePass(rng, 1000, mix.sizes)
				large, matches, err := timePass(rng, 10_000, mix.sizes)
				if err := errors.Join(errSmall, err); err != nil {
					return err
				}
				r.add("a pass over 10,000 tickets, five against five, "+mix.name+": ms of CPU", large).by("1,000 tickets", small)
				r.add("- matches of "+mix.name, matches)
			}
		}
		return nil
	}
}

// timePass returns the mean CPU time of a pass in milliseconds, and its mean number of matches.
func timePass(rng *rand.Rand, tickets int, sizes []int) (took, matches float64, err error) {
	queues := make([]*queueRoom, ticketsPerRound/tickets)
	for i := range queues {
		if queues[i], err = newQueueRoom(rng, tickets, sizes); err != nil {
			return 0, 0, err
		}
	}
	runtime.GC()
	used := measureCPU([]pid{pid(os.Getpid())})
	for _, q := range queues {
		q.handler.Timer(q, q.timer)
		matches += float64(q.transfers)
	}
	cpu, err := used()
	return ms(cpu[0]) / float64(len(queues)), matches / float64(len(queues)), err
}

// queueHandler is the handler of a queue.
type queueHandler interface {
	rooms.Timed
	Join(r rooms.Room, m rooms.Member, data, ticket []byte) error
}

// queueRoom is as much of a room as a queue needs. It only counts transfers.
type queueRoom struct {
	rooms.Room
	handler   queueHandler
	members   []*queueMember
	now       time.Time
	timer     string
	transfers int
}

// newQueueRoom returns a queue that players with normally distributed ratings have joined over a minute.
func newQueueRoom(rng *rand.Rand, tickets int, sizes []int) (*queueRoom, error) {
	q := &queueRoom{handler: matchmaking.Kind(matchmaking.Config{Name: "ranked", Match: "arena", TeamSize: 5}).New().(queueHandler), now: time.Now()}
	for len(q.members) < tickets {
		t := matchmaking.Ticket{Rating: 1500 + int(300*rng.NormFloat64()), PartySize: sizes[rng.IntN(len(sizes))]}
		if t.PartySize > 1 {
			t.Party = fmt.Sprint(rng.Uint64())
		}
		data, err := json.Marshal(t)
		if err != nil {
			return nil, err
		}
		for range t.PartySize {
			m := &queueMember{id: rooms.MemberID(1 + rng.Uint64N(1<<53))}
			q.members, q.now = append(q.members, m), q.now.Add(time.Minute/time.Duration(tickets))
			if err := q.handler.Join(q, m, nil, data); err != nil {
				return nil, err
			}
		}
	}
	q.handler.Timer(q, q.timer) // overdue, and therefore skipped
	return q, nil
}

func (q *queueRoom) Kind() string                            { return "ranked" }
func (q *queueRoom) Name() string                            { return "main" }
func (q *queueRoom) Now() time.Time                          { return q.now }
func (q *queueRoom) Len() int                                { return len(q.members) }
func (q *queueRoom) Member(rooms.MemberID) rooms.Member      { return nil } // all players are anonymous
func (q *queueRoom) SetTimer(name string, _ time.Duration)   { q.timer = name }
func (q *queueRoom) Transfer(rooms.To, []rooms.Member) error { q.transfers++; return nil }

func (q *queueRoom) Members(yield func(rooms.Member) bool) {
	for _, m := range q.members {
		if !yield(m) {
			return
		}
	}
}

type queueMember struct {
	rooms.Member
	id rooms.MemberID
}

func (m *queueMember) ID() rooms.MemberID { return m.id }
func (m *queueMember) User() string       { return "" }
func (m *queueMember) Connected() bool    { return true }
