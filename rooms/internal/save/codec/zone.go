package codec

import (
	"reflect"
	"strings"
	"sync"
	"time"
)

// RFC 3339 has a time's offset but not its zone, on which calendar arithmetic
// across a change to daylight saving time depends. The zone is in a mark.

// zoneMark returns the mark for t's zone, or "" if its offset says everything.
func zoneMark(t time.Time) string {
	if t.Location() == time.UTC {
		return ""
	}
	if start, end := t.ZoneBounds(); !start.IsZero() || !end.IsZero() {
		return inZone + t.Location().String()
	}
	if name, _ := t.Zone(); name != "" && name != "UTC" {
		return atOffset + name
	}
	return ""
}

// moment decodes a time, in the zone in which it was saved.
func (d *decoder) moment(v reflect.Value) error {
	what := d.mark()
	for what != "" && !strings.HasPrefix(what, inZone) {
		what = d.mark()
	}
	if err := d.theirs(v); err != nil {
		return err
	}
	t := v.Addr().Interface().(*time.Time)
	_, offset := t.Zone()
	if name, fixed := strings.CutPrefix(what, atOffset); fixed {
		*t = t.In(time.FixedZone(name, offset))
	} else if zone := zoneAt(strings.TrimPrefix(what, inZone), *t, offset); zone != nil {
		*t = t.In(zone)
	} else if t.Location() == time.Local { // the parser's choice if the host has this offset
		*t = t.In(time.FixedZone("", offset))
	}
	return nil
}

// zones caches locations by name. The zone database limits its size.
var zones sync.Map

// zoneAt returns the named location, or nil unless it has the given offset at t.
func zoneAt(name string, t time.Time, offset int) *time.Location {
	if name == "" {
		return nil
	}
	cached, ok := zones.Load(name)
	if !ok {
		zone, err := time.LoadLocation(name)
		if err != nil {
			return nil
		}
		cached, _ = zones.LoadOrStore(name, zone)
	}
	zone := cached.(*time.Location)
	if _, has := t.In(zone).Zone(); has-has%60 != offset {
		return nil
	}
	return zone
}
