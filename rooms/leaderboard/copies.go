package leaderboard

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
)

// The main room keeps a copy of each small shard in its memory, and answers probes from that. So a small shard runs only while
// it takes scores, and one without users does not exist. Nothing of this is stored: the shards alone have the scores.
//
// Invariants:
//
//  1. A shard that may have a copy reports its next change, and the main room then drops the copy.
//  2. It replies to a message only once the main room has got that report; see shard.confirm. So a copy has every confirmed change.
//  3. The main room keeps no copy that it has asked for before it got the shard's last report.

const (
	// maxCopyBytes is the size up to which a shard is small, as index.bytes estimates it. That is about 150 guests.
	maxCopyBytes = 8 << 10
	// copiesFor limits the age of a copy, in case a report is missing: its send has failed, or a host of 0.14.0 has had the shard.
	copiesFor = 10 * time.Minute
)

// copies holds the main room's copies. Readings share it with the room, so it is safe for concurrent use.
type copies struct {
	mu      sync.Mutex
	tables  map[int]*index // by shard; guarded by mu, also their contents
	reports map[int]int    // how many each shard has sent; guarded by mu
}

func newCopies() *copies { return &copies{tables: map[int]*index{}, reports: map[int]int{}} }

func (c *copies) len() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.tables)
}

func (c *copies) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.tables)
}

// drop notes that a shard has changed.
func (c *copies) drop(shard int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.tables, shard)
	c.reports[shard]++
}

// answer returns what a shard would, or nil if there is no copy of it. reports is for keep.
func (c *copies) answer(b *Board, in probes, now time.Time) (_ []answer, reports int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if x := c.tables[in.Shard]; x != nil {
		return b.answers(x, in.All, now), 0
	}
	return nil, c.reports[in.Shard]
}

// keep stores a copy, unless its shard has sent more than so many reports.
func (c *copies) keep(x index, reports int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.reports[x.shard] == reports {
		c.tables[x.shard] = &x
	}
}

// before returns a LookUpAll for probes that answers them from the copies. It passes the others to next, and asks for copies.
func (c *copies) before(next route.LookUpAll, b *Board, now time.Time) route.LookUpAll {
	return func(ctx context.Context, all []route.Lookup) {
		reports := make([]int, len(all))
		asked := passOn(ctx, all, next, func(i int, in *probes) (answers []answer) {
			answers, reports[i] = c.answer(b, *in, now)
			in.WantsCopy = 1
			return answers
		})
		for _, i := range asked {
			b.replyIfMissing(&all[i], now)
			if answers := *all[i].Reply.(*[]answer); all[i].Err == nil && len(answers) > 0 && answers[0].Copy != nil {
				c.keep(newIndex(answers[0].Copy, all[i].Msg.(probes).Shard, b.sign()), reports[i])
			}
		}
	}
}

// passOn completes the lookups of probes for which known has answers. It makes the others with next, and returns their indexes.
func passOn(ctx context.Context, all []route.Lookup, next route.LookUpAll, known func(i int, in *probes) []answer) (asked []int) {
	var rest []route.Lookup
	for i, l := range all {
		in := l.Msg.(probes)
		if answers := known(i, &in); answers != nil {
			*l.Reply.(*[]answer) = answers
		} else {
			l.Msg = in
			rest, asked = append(rest, l), append(asked, i)
		}
	}
	if len(rest) > 0 {
		next(ctx, rest)
	}
	for n, i := range asked {
		all[i].Err = rest[n].Err
	}
	return asked
}

// replyIfMissing gives a lookup of probes the reply of an empty shard, if its shard does not exist.
func (b *Board) replyIfMissing(l *route.Lookup, now time.Time) {
	if errors.Is(l.Err, rooms.ErrNoRoom) {
		answers := b.answers(&index{table: new(scores)}, l.Msg.(probes).All, now)
		answers[0].Copy = new(scores)
		*l.Reply.(*[]answer), l.Err = answers, nil
	}
}
