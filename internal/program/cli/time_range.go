package cli

import (
	"fmt"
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
	if r.zone, err = flags.ParseZone(r.zoneName, now.Local()); err != nil {
		return fmt.Errorf("--zone: %w", err)
	}
	r.now = now
	since, err := r.parse(r.since)
	if err != nil {
		return fmt.Errorf("--since: %w", err)
	}
	until, err := r.parse(r.until)
	if err != nil {
		return fmt.Errorf("--until: %w", err)
	}
	r.from = now.Add(-api.DefaultPeriod)
	if r.until != "" {
		_, r.to = until.Before(now)
		r.from = r.to.Add(-api.DefaultPeriod)
		r.to = r.to.Add(until.Length)
	}
	if r.since != "" {
		r.from, _ = since.Before(now)
	}
	if r.until != "" && !r.to.After(r.from) && until.Daily { // the end may be yet to come
		if _, next := until.Before(r.from.Add(12 * time.Hour)); next.Add(until.Length).After(r.from) {
			r.to = next.Add(until.Length)
		}
	}
	switch {
	case r.from.After(now):
		return fmt.Errorf("%s is in the future", r.stamp(r.from))
	case r.until != "" && !r.to.After(r.from):
		return fmt.Errorf("--until is not after --since, which is %s", r.stamp(r.from))
	}
	// The age is independent of this machine's clock.
	r.period = api.Period{Within: max(now.Sub(r.from), time.Millisecond).Seconds(), Until: r.to.UTC()}
	if !since.IsAge() || (r.since == "" && r.until != "") {
		r.period.From = r.from.UTC()
	}
	return nil
}

// parse parses the value of --since or --until, which may be empty.
func (r *rangeFlags) parse(text string) (flags.Moment, error) {
	if text == "" {
		return flags.Moment{}, nil
	}
	return flags.ParseMoment(text, r.now.In(r.zone))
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
