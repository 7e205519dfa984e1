package leaderboard

import (
	"context"
	"encoding/json"
	"reflect"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
)

// This file lets Board.Read use the main room's copies, so that it does not load the small shards.

// peekWithin is how long Read waits for the main room, without which it can do.
const peekWithin = 500 * time.Millisecond

// peek is the lookup that asks the main room what its copies answer.
type peek struct {
	Shards []probes // one without All has that of the one before
}

// peeked is the reply to a peek.
type peeked struct {
	Now     time.Time
	Copies  int        // that the main room has
	Answers [][]answer // for the first of Shards; nil where there is no copy
}

// peek is a read-only route.
func (f *front) peek(r rooms.Room, _ string, in peek) (peeked, error) {
	reply := peeked{Now: r.Now(), Copies: f.copies.len()}
	var last []probe
	for size, i := 0, 0; reply.Copies > 0 && i < len(in.Shards); i++ {
		if in.Shards[i].All != nil {
			last = in.Shards[i].All
		}
		answers, _ := f.copies.answer(f.board, probes{Shard: in.Shards[i].Shard, All: last}, r.Now())
		data, err := json.Marshal(answers)
		if size += len(data) + 1; err != nil || size > rooms.MaxMessageBytes-1<<10 {
			break
		}
		reply.Answers = append(reply.Answers, answers)
	}
	return reply, nil
}

// peeking returns a LookUpAll for probes that asks the main room first, as long as that has copies.
func (b *Board) peeking(lookup func(ctx context.Context, to string, msg, reply any) error) route.LookUpAll {
	now, hasCopies := time.Now(), true
	return func(ctx context.Context, all []route.Lookup) {
		var reply peeked
		if hasCopies {
			soon, cancel := context.WithTimeout(ctx, peekWithin)
			defer cancel()
			if lookup(soon, b.Room(), peekFor(all), &reply) == nil {
				now = reply.Now
			}
			hasCopies = reply.Copies > 0
		}
		asked := passOn(ctx, all, route.Concurrently(lookup), func(i int, _ *probes) []answer {
			if i < len(reply.Answers) {
				return reply.Answers[i]
			}
			return nil
		})
		for _, i := range asked {
			b.replyIfMissing(&all[i], now)
		}
	}
}

func peekFor(all []route.Lookup) (p peek) {
	var last []probe
	for _, l := range all {
		in := l.Msg.(probes)
		if reflect.DeepEqual(in.All, last) {
			in.All = nil
		} else {
			last = in.All
		}
		p.Shards = append(p.Shards, in)
	}
	return p
}
