package callstats

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/internal/ops/api"
)

// Tally counts an event. It is safe for concurrent use.
//
// An event is a repeat if its player caused one of the last two that were not. So whatever one or two players do, all but two
// of their events are repeats, unless others cause the event too.
type Tally struct {
	others, seconds atomic.Int64
	samples         atomic.Int32 // since the last reading

	mu              sync.Mutex // guards the fields below
	events, repeats int64
	players         [2]uint64 // hashes
	texts           frequent
}

// Nobody is the player of events that no known player has caused. They are never repeats.
const Nobody = ""

// Tally returns the tally of a topic. No part of the topic may come from a player.
func (s *Stats) Tally(of api.Topic) *Tally {
	t, ok := s.tallies.Load(of)
	if !ok {
		t, _ = s.tallies.LoadOrStore(of, new(Tally))
	}
	return t.(*Tally)
}

// Add counts an event, with a text that says why it occurred.
func (t *Tally) Add(player, text string) {
	t.Note(text)
	t.AddEvents(player, 1)
}

// Note records the text of an event that AddEvents counts.
func (t *Tally) Note(text string) {
	text = strings.ToValidUTF8(text[:min(len(text), maxText)], "")
	t.mu.Lock()
	defer t.mu.Unlock()
	t.texts.add(text, time.Now())
}

// AddEvents counts n events that a player has caused at once.
func (t *Tally) AddEvents(player string, n int) {
	hash := xxhash.Sum64String(player)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.events += int64(n)
	switch {
	case player == Nobody:
	case slices.Contains(t.players[:], hash):
		t.repeats += int64(n)
	default:
		t.players = [2]uint64{t.players[1], hash}
	}
}

// AddOthers counts n occasions without the event.
func (t *Tally) AddOthers(n int) { t.others.Add(int64(n)) }

// AddLoad records that a kind has had a number of rooms and members for some seconds.
func (s *Stats) AddLoad(kind string, load, seconds int) {
	for _, e := range []api.EventType{api.Sent, api.Logged} {
		t := s.Tally(api.Topic{Kind: kind, Event: e})
		t.AddOthers(load * seconds)
		t.seconds.Add(int64(seconds))
	}
}

// maxSamples is the number of samples between two readings.
const maxSamples = 4

// Sample reports whether the caller should examine this occasion, for an event that is too costly to look for each time.
func (t *Tally) Sample() bool { return t.samples.Load() < maxSamples && t.samples.Add(1) <= maxSamples }

func (t *Tally) read() api.Count {
	t.samples.Store(0)
	t.mu.Lock()
	defer t.mu.Unlock()
	return api.Count{Events: t.events, Repeats: t.repeats, Others: t.others.Load(), Seconds: t.seconds.Load(), Text: t.texts.top()}
}

// Counts returns the tallies that have counted anything since the program started. s may be nil.
func (s *Stats) Counts() (all []api.Count) {
	if s == nil {
		return nil
	}
	for of, t := range s.tallies.Range {
		if c := t.(*Tally).read(); c.Events+c.Others > 0 {
			c.Topic = of.(api.Topic)
			all = append(all, c)
		}
	}
	return all
}
