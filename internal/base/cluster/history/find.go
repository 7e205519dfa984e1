package history

import (
	"encoding/binary"
	"time"

	"github.com/klauspost/compress/s2"

	"github.com/limpet-games/limpet/internal/base/sys/recent"
)

// Filter selects events. Empty fields match all events.
type Filter struct {
	Self    string    // this node's name, which applies to events without a Node
	Since   time.Time // of the event's end
	Until   time.Time // of its start
	Players bool      // include player events, round trips, and the lag of connections and rooms
	Node    string
	Room    string
	User    string
	Conn    string
	Most    int // maximum number of newest events; 0 means all

	// SharedLag, if not nil, selects only lag that affects several players: that of these rooms, and of the whole node.
	SharedLag map[string]bool
}

// Found is the result of Find.
type Found struct {
	Events  []Event
	LeftOff int // number of older matching events that Most excluded
	// From is the time since which the history is complete, if events were dropped at a limit. It is zero otherwise.
	From time.Time
	// Began is when the node began to record.
	Began time.Time
}

// Find returns the events that match the filter: cluster events first, then the other lists, each in the order in
// which they were added, and then the lag episodes that are not over.
func (l *Log) Find(f Filter) (all Found) {
	if l == nil {
		return all
	}
	if oldest := time.Now().Add(-Keep); f.Since.Before(oldest) {
		f.Since = oldest
	}
	all.Began = l.began
	open := l.episodes.find(&f, &all) // first, so that none is missed as it moves to its list
	for i := range l.lists {
		if f.reads(i) {
			l.lists[i].find(&f, &all)
		}
	}
	all.Events = append(all.Events, withoutSettled(open, all.Events)...)
	return all
}

// reads reports whether a list can have matching events.
func (f *Filter) reads(list int) bool {
	if f.SharedLag != nil {
		return list == clusterList || list == roomLagList
	}
	return list == clusterList || f.Players
}

// find reads one block at a time, so that it never blocks add for long.
func (l *list) find(f *Filter, all *Found) {
	events := make([]byte, 0, blockBytes)
	var found []Event
	for at, more := 0, true; more; at++ {
		events, at, more = l.read(events, at, f.Since.UnixMicro())
		for rest := events; len(rest) > 0; {
			size := binary.BigEndian.Uint16(rest)
			if e, ok := f.match(rest[:size]); ok {
				if f.Most > 0 && len(found) == f.Most {
					all.LeftOff++
					found = recent.Append(found, e, f.Most)
				} else {
					found = append(found, e)
				}
			}
			rest = rest[size:]
		}
	}
	all.Events = append(all.Events, found...)
	l.mu.Lock()
	defer l.mu.Unlock()
	all.noteLoss(f, l.lost)
}

// noteLoss records that events were dropped up to a time in µs, if that is not 0.
func (all *Found) noteLoss(f *Filter, lost int64) {
	if from := time.UnixMicro(lost + 1); lost > 0 && from.After(f.Since) && from.After(all.From) {
		all.From = from
	}
}

// read copies the events of block number at, or of the oldest later block, to into. It returns no events if all are
// older than since. more reports whether further blocks follow.
func (l *list) read(into []byte, at int, since int64) (events []byte, number int, more bool) {
	l.mu.Lock()
	at = max(at, l.gone)
	b, more := l.last, at-l.gone < len(l.full)
	if !more {
		into = append(into[:0], b.events...)
		l.mu.Unlock()
		return into, at, false
	}
	b = l.full[at-l.gone]
	l.mu.Unlock()
	if b.newest < since {
		return into[:0], at, true
	}
	events, err := s2.Decode(into[:blockBytes], b.events)
	if err != nil { // the previous process saved a corrupt block
		return into[:0], at, true
	}
	return events, at, true
}

// match decodes an event if it matches the filter.
func (f *Filter) match(raw []byte) (e Event, ok bool) {
	want := [7]string{2: f.Room, 3: f.User, 4: f.Conn}
	var fields [7][]byte
	rest := raw[fixedBytes:]
	for i := range fields {
		n := 1 + int(rest[0])
		fields[i], rest = rest[1:n], rest[n:]
		if want[i] != "" && string(fields[i]) != want[i] {
			return e, false
		}
	}
	e.Time = time.UnixMicro(int64(binary.BigEndian.Uint64(raw[2:]))).UTC()
	if len(rest) >= measuredBytes {
		ms := func(at int) float64 { return float64(binary.BigEndian.Uint32(rest[at:])) / 10 }
		e.Seconds, e.WorstMS, e.RTTMS = ms(1)/1000, ms(5), ms(9)
		if int(rest[0]) < len(causes) {
			e.Cause = causes[rest[0]]
		}
	}
	if !f.covers(&e) || f.SharedLag != nil && (What(fields[0]) != Lag || len(fields[2]) > 0 && !f.SharedLag[string(fields[2])]) {
		return e, false
	}
	e.Node = f.Self
	if len(fields[1]) > 0 {
		e.Node = string(fields[1])
	}
	if f.Node != "" && e.Node != f.Node {
		return e, false
	}
	e.What, e.Member, e.Room = What(fields[0]), binary.BigEndian.Uint64(raw[10:]), string(fields[2])
	e.User, e.Conn, e.Operator, e.Text = string(fields[3]), string(fields[4]), string(fields[5]), string(fields[6])
	return e, true
}

// covers reports whether an event overlaps the filter's time range.
func (f *Filter) covers(e *Event) bool {
	return !e.End().Before(f.Since.Truncate(time.Microsecond)) && (f.Until.IsZero() || !e.Time.After(f.Until))
}
