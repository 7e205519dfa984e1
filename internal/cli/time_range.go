package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// rangeFlags select a time range of the history.
type rangeFlags struct {
	since, until, zoneName string

	// Set by resolve.
	zone     *time.Location
	now      time.Time
	from, to time.Time // to is zero for now
	period   api.Period
}

func (r *rangeFlags) register(f *flags.Set) {
	f.String(&r.since, "since", "", "TIME", "start, as an age (10m), the latest such clock time (21:03), or with a date "+
		"(2027-03-01 21:03, RFC 3339); defaults to an hour before the end")
	f.String(&r.until, "until", "", "TIME", "end, in the same forms; 21:05 includes that minute; defaults to now")
	f.String(&r.zoneName, "zone", "", "ZONE", "time zone of these and of the output, such as UTC, +09:00 or Asia/Tokyo; "+
		"defaults to this machine's")
}

// resolve interprets the flags.
func (r *rangeFlags) resolve(now time.Time) (err error) {
	if r.zone, err = parseZone(r.zoneName); err != nil {
		return fmt.Errorf("--zone: %w", err)
	}
	r.now = now
	since, err := parseMoment(r.since, r.zone)
	if err != nil {
		return fmt.Errorf("--since: %w", err)
	}
	until, err := parseMoment(r.until, r.zone)
	if err != nil {
		return fmt.Errorf("--until: %w", err)
	}
	r.from = now.Add(-api.DefaultPeriod)
	if r.until != "" {
		_, r.to = until.before(now)
		r.from = r.to.Add(-api.DefaultPeriod)
		r.to = r.to.Add(until.length)
	}
	if r.since != "" {
		r.from, _ = since.before(now)
	}
	if r.until != "" && !r.to.After(r.from) && until.daily { // the end may be yet to come
		if _, next := until.before(r.from.Add(12 * time.Hour)); next.Add(until.length).After(r.from) {
			r.to = next.Add(until.length)
		}
	}
	switch {
	case r.from.After(now):
		return fmt.Errorf("%s is in the future", r.stamp(r.from))
	case r.until != "" && !r.to.After(r.from):
		return fmt.Errorf("--until is not after --since, which is %s", r.stamp(r.from))
	}
	// The age is independent of this machine's clock, and nodes of older releases know nothing else.
	r.period = api.Period{Within: max(now.Sub(r.from), time.Millisecond).Seconds(), Until: r.to.UTC()}
	if !since.at.IsZero() || r.since == "" && r.until != "" {
		r.period.From = r.from.UTC()
	}
	return nil
}

// moment is a value of --since or --until.
type moment struct {
	age    time.Duration
	at     time.Time     // zero for an age
	daily  bool          // at has no date
	length time.Duration // of the day, minute or second that at names
}

// parseMoment parses an age, or a date or a clock time or both. A clock time may end in a time zone.
func parseMoment(s string, zone *time.Location) (moment, error) {
	if s == "" {
		return moment{}, nil
	}
	if d, err := flags.ParseDuration(s); err == nil && d >= 0 {
		return moment{age: d}, nil
	}
	if t, err := time.ParseInLocation(time.DateOnly, s, zone); err == nil {
		return moment{at: t, length: t.AddDate(0, 0, 1).Sub(t)}, nil
	}
	text, clocks := s, map[string]time.Duration{"15:04": time.Minute, time.TimeOnly: time.Second}
	if colon := strings.IndexByte(s, ':'); colon >= 0 {
		rest := strings.TrimLeft(s[colon:], ":.0123456789")
		text = s[:len(s)-len(rest)]
		if half, after, _ := strings.Cut(strings.TrimSpace(rest), " "); strings.EqualFold(half, "am") || strings.EqualFold(half, "pm") {
			text, rest, clocks = text+strings.ToLower(half), after, map[string]time.Duration{"3:04pm": time.Minute, "3:04:05pm": time.Second}
		}
		if strings.TrimSpace(rest) != "" {
			var err error
			if zone, err = parseZone(strings.TrimSpace(rest)); err != nil {
				return moment{}, err
			}
		}
	}
	for _, date := range []string{"", time.DateOnly + " ", time.DateOnly + "T"} {
		for clock, length := range clocks {
			if t, err := time.Parse(date+clock, text); err == nil {
				if date == "" {
					t = t.AddDate(2000, 0, 0) // year 0 has no proper zones
				}
				at := time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), zone)
				return moment{at: at, daily: date == "", length: length}, nil
			}
		}
	}
	return moment{}, fmt.Errorf("%q: want an age such as 10m, or a time such as 21:03, 21:03:30 or 2027-03-01 21:03", s)
}

// before returns the moment's latest occurrence up to now. first and last differ in the hour that occurs twice when
// daylight saving time ends.
func (m moment) before(now time.Time) (first, last time.Time) {
	switch {
	case m.at.IsZero():
		return now.Add(-m.age), now.Add(-m.age)
	case !m.daily:
		return m.at, m.at
	}
	zone := m.at.Location()
	year, month, day := now.In(zone).Date()
	for ; first.IsZero(); day-- {
		t := time.Date(year, month, day, m.at.Hour(), m.at.Minute(), m.at.Second(), m.at.Nanosecond(), zone)
		for _, c := range []time.Time{t.Add(-time.Hour), t, t.Add(time.Hour)} {
			if !c.After(now) && c.Hour() == t.Hour() {
				if last = c; first.IsZero() {
					first = c
				}
			}
		}
	}
	return first, last
}

var errZone = errors.New("want a time zone such as UTC, +09:00 or, if this machine has the zone database, Asia/Tokyo")

// parseZone parses a time zone. The empty string is the local one.
func parseZone(s string) (*time.Location, error) {
	switch s {
	case "":
		return time.Local, nil
	case "Z", "z", "utc":
		return time.UTC, nil
	}
	offset := strings.TrimPrefix(s, "UTC")
	if len(offset) == len("+9") {
		offset = offset[:1] + "0" + offset[1:]
	}
	for _, layout := range []string{"-07:00", "-0700", "-07"} {
		if t, err := time.Parse(layout, offset); err == nil {
			_, seconds := t.Zone()
			return time.FixedZone("", seconds), nil
		}
	}
	zone, err := time.LoadLocation(s)
	if err != nil {
		return nil, fmt.Errorf("%q: %w", s, errZone)
	}
	return zone, nil
}

// clock formats a time, with its date unless that is today's.
func (r *rangeFlags) clock(t time.Time) string {
	if t = t.In(r.zone); t.Format(time.DateOnly) != r.now.In(r.zone).Format(time.DateOnly) {
		return t.Format(time.DateTime)
	}
	return t.Format(time.TimeOnly)
}

// stamp formats a time with its date and zone.
func (r *rangeFlags) stamp(t time.Time) string { return t.In(r.zone).Format(time.DateTime + " MST") }

// String describes the range.
func (r *rangeFlags) String() string {
	if r.to.IsZero() {
		return "since " + r.stamp(r.from)
	}
	return "from " + r.stamp(r.from) + " until " + r.stamp(r.to)
}

// covered removes the events after the range, whose end nodes of older releases ignore.
func (r *rangeFlags) covered(all []api.Event) []api.Event {
	return slices.DeleteFunc(all, func(e api.Event) bool { return !r.to.IsZero() && !e.Time.Before(r.to) })
}
