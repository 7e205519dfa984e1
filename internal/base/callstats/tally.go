package callstats

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"
)

// Tally counts an event. It is safe for concurrent use.
//
// An event is a repeat if its player caused one of the last two that were not. So whatever one or two players do, all but two
// of their events are repeats, unless others cause the event too.
type Tally struct {
	others atomic.Int64

	mu              sync.Mutex // guards the fields below
	events, repeats int64
	players         [2]uint64 // hashes
	texts           frequent
}

// Nobody is the player of events that no known player has caused. They are never repeats.
const Nobody = ""

// Tally returns the tally of a topic. No part of the topic may come from a player.
func (s *Stats) Tally(of Topic) *Tally {
	t, ok := s.tallies.Load(of)
	if !ok {
		t, _ = s.tallies.LoadOrStore(of, new(Tally))
	}
	return t.(*Tally)
}

// Add counts an event, with a text that says why it occurred.
func (t *Tally) Add(player, text string) {
	hash, text := xxhash.Sum64String(player), strings.ToValidUTF8(text[:min(len(text), maxText)], "")
	t.mu.Lock()
	defer t.mu.Unlock()
	t.texts.add(text, time.Now())
	t.events++
	switch {
	case player == Nobody:
	case slices.Contains(t.players[:], hash):
		t.repeats++
	default:
		t.players = [2]uint64{t.players[1], hash}
	}
}

// AddOthers counts n occasions without the event.
func (t *Tally) AddOthers(n int) { t.others.Add(int64(n)) }

func (t *Tally) read() Count {
	t.mu.Lock()
	defer t.mu.Unlock()
	return Count{Events: t.events, Repeats: t.repeats, Others: t.others.Load(), Text: t.texts.top()}
}

// Counts returns the tallies that have counted anything since the program started. s may be nil.
func (s *Stats) Counts() (all []Count) {
	if s == nil {
		return nil
	}
	for of, t := range s.tallies.Range {
		if c := t.(*Tally).read(); c.Events+c.Others > 0 {
			c.Topic = of.(Topic)
			all = append(all, c)
		}
	}
	return all
}
