package flags

import (
	"fmt"
	"strings"
	"time"
)

// ParseTime parses a time in the past: an age such as 3h or 1d2h, or a date such as 2030-01-02, 2030-01-02 15:04 or
// 2030-01-02T15:04:05Z. A date without a time of day means its start, and one without a zone is in that of now.
func ParseTime(s string, now time.Time) (time.Time, error) {
	s = strings.TrimSpace(s)
	if age, err := ParseDuration(s); err == nil && age > 0 {
		return now.Add(-age), nil
	}
	t, ok := parseDate(s, now.Location())
	switch {
	case !ok:
		return t, fmt.Errorf("%.60q: want an age such as 3h or 1d, or a date such as %s", s, now.Format("2006-01-02T15:04"))
	case t.After(now):
		return time.Time{}, fmt.Errorf("%q is in the future: it is now %s", s, now.Format(time.RFC3339))
	}
	return t, nil
}

func parseDate(s string, zone *time.Location) (time.Time, bool) {
	if rest, isUTC := strings.CutSuffix(s, " UTC"); isUTC {
		s, zone = rest, time.UTC
	}
	// As commands print it. Go takes the abbreviation of any other zone for UTC.
	if t, err := time.ParseInLocation(time.DateTime+" MST", s, zone); err == nil && t.Location() == zone {
		return t, true
	}
	s = strings.Replace(s, " ", "T", 1)
	for _, clock := range []string{"", "T15:04", "T15:04:05"} {
		for _, offset := range []string{"", "Z07:00", "Z0700", " Z07:00", " Z0700"} {
			if t, err := time.ParseInLocation(time.DateOnly+clock+offset, s, zone); err == nil {
				return t, true
			}
		}
	}
	return time.Time{}, false
}
