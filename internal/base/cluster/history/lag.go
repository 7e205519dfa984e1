package history

import (
	"slices"
	"strconv"
	"sync"
	"time"
)

// Cause is the part of a player's path that delayed the game. Its values are part of the API.
//
// Each part measures only its own delay, so that one cause is not mistaken for another.
type Cause string

// Causes of lag.
const (
	CauseConnection Cause = "connection" // between the gateway and the client
	CauseGateway    Cause = "gateway"    // the gateway's process, or its link to the room's host
	CauseRoom       Cause = "room"       // the room's code or its host
	CauseStore      Cause = "store"      // the room waited for its journal or its host's lease
)

// causes gives each cause the index by which it is stored.
var causes = []Cause{"", CauseConnection, CauseGateway, CauseRoom, CauseStore}

// LagThreshold is the shortest delay that counts as lag.
const LagThreshold = 250 * time.Millisecond

// RoundTripInterval is the longest time between two RoundTrip events of a connection that gets output.
const RoundTripInterval = 10 * time.Minute

const (
	episodeGap  = 10 * time.Second // without a delay, after which an episode is over
	maxEpisode  = 5 * time.Minute  // after which a further delay ends an episode, so that it gets logged
	maxEpisodes = 50_000           // open ones, for connections and separately for the rest; further ones are dropped
)

// Lagger is what a delay affects, and why. See Lag for the meaning of empty fields.
type Lagger struct {
	Cause            Cause
	Room, User, Conn string
}

type episode struct {
	from, to time.Time
	latest   time.Time // start of the latest delay
	worst    time.Duration
	why      string // of the worst delay
}

// episodes holds the lag episodes that are not over.
type episodes struct {
	mu    sync.Mutex
	open  map[Lagger]*episode // nil if there are none
	conns int                 // those with a Conn
	lost  int64               // time in µs of the last delay that was dropped
}

// Delay records that something was delayed from one time to another, if that is long enough to be lag. Delays in close
// succession form one episode, and a delay that goes on may be recorded again with a later end. why completes the cause.
func (l *Log) Delay(of Lagger, from, to time.Time, why string) {
	d := to.Sub(from)
	if l == nil || d < LagThreshold {
		return
	}
	es := &l.episodes
	es.mu.Lock()
	defer es.mu.Unlock()
	e := es.open[of]
	if e == nil {
		if of.Conn != "" && es.conns >= maxEpisodes || of.Conn == "" && len(es.open)-es.conns >= maxEpisodes {
			es.lost = to.UnixMicro()
			return
		}
		if es.open == nil {
			es.open = map[Lagger]*episode{}
		}
		if of.Conn != "" {
			es.conns++
		}
		e = &episode{from: from}
		es.open[of] = e
	}
	if from.Before(e.from) {
		e.from = from
	}
	e.latest, e.to = Later(e.latest, from), Later(e.to, to)
	if d > e.worst {
		e.worst, e.why = d, why
	}
}

// SettleLag turns the lag episodes that are over into events. Call it every few seconds.
func (l *Log) SettleLag(now time.Time) {
	l.settle(func(e *episode) bool { return now.Sub(e.to) >= episodeGap || e.latest.Sub(e.from) >= maxEpisode })
}

// EndLag turns all lag episodes into events.
func (l *Log) EndLag() { l.settle(func(*episode) bool { return true }) }

func (l *Log) settle(over func(*episode) bool) {
	if l == nil {
		return
	}
	var ended []Event
	es := &l.episodes
	es.mu.Lock()
	for of, e := range es.open {
		if !over(e) {
			continue
		}
		event := e.event(of)
		l.keep(&event) // under mu, so that Find sees it here or there
		ended = append(ended, event)
		if delete(es.open, of); of.Conn != "" {
			es.conns--
		}
	}
	if len(es.open) == 0 {
		es.open = nil // a map does not shrink
	}
	es.mu.Unlock()
	if l.OnAdd != nil {
		for _, e := range ended {
			l.OnAdd(e)
		}
	}
}

func (e *episode) event(of Lagger) Event {
	return Event{Time: e.from, What: Lag, Room: of.Room, User: of.User, Conn: of.Conn, Text: e.why, Cause: of.Cause,
		Seconds: float64(e.to.Sub(e.from).Milliseconds()) / 1000, WorstMS: float64(e.worst.Milliseconds())}
}

// find returns the open episodes that match a filter, oldest first.
func (es *episodes) find(f *Filter, all *Found) (found []Event) {
	var raw []byte
	es.mu.Lock()
	for of, open := range es.open {
		if e := open.event(of); f.reads(e.list()) {
			raw = appendEvent(raw[:0], &e, sizeOf(&e))
			if e, ok := f.match(raw); ok {
				e.Ongoing = true
				found = append(found, e)
			}
		}
	}
	all.noteLoss(f, es.lost)
	es.mu.Unlock()
	slices.SortFunc(found, func(a, b Event) int { return a.Time.Compare(b.Time) })
	if over := len(found) - f.Most; f.Most > 0 && over > 0 {
		all.LeftOff += over
		found = found[over:]
	}
	return found
}

// withoutSettled removes the episodes that have become events since they were found open.
func withoutSettled(open, events []Event) []Event {
	if len(open) == 0 {
		return nil
	}
	key := func(e *Event) Event { return Event{Time: e.Time, Cause: e.Cause, Room: e.Room, Conn: e.Conn} }
	settled := map[Event]bool{}
	for i := range events {
		if events[i].What == Lag {
			settled[key(&events[i])] = true
		}
	}
	return slices.DeleteFunc(open, func(e Event) bool { return settled[key(&e)] })
}

func (e *Event) lagSentence() string {
	s := "lagged"
	if e.User == "" && e.Conn == "" {
		s = "players lagged"
	}
	if e.Room != "" {
		s += " in " + e.Room
	}
	s += " for " + FormatMS(e.Seconds*1000)
	if e.Ongoing {
		s += " so far"
	}
	cause := "the " + string(e.Cause)
	if e.Cause == CauseConnection {
		cause = "the player's connection"
	}
	return s + ", by up to " + FormatMS(e.WorstMS) + "; cause: " + cause + " (" + e.Text + ")"
}

// FormatMS formats a time in milliseconds with a unit and a precision that suit it.
func FormatMS(ms float64) string {
	switch {
	case ms < 10:
		return strconv.FormatFloat(ms, 'f', 1, 64) + " ms"
	case ms < 1000:
		return strconv.FormatFloat(ms, 'f', 0, 64) + " ms"
	case ms < 10_000:
		return strconv.FormatFloat(ms/1000, 'f', 1, 64) + " s"
	}
	return strconv.FormatFloat(ms/1000, 'f', 0, 64) + " s"
}
