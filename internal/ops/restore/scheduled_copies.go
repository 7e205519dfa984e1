package restore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// Up to release 0.13.0, hosts on Redis have copied their rooms at an interval. A store may still have those copies, for a week.

// FromSchedule reads the latest scheduled copies that are not newer than at. It finds none unless hosts made them then.
func FromSchedule(ctx context.Context, d Reader, at time.Time, kind string) (_ Source, found bool, err error) {
	list, err := d.Cluster.Changes(ctx, api.ChangesOrder{})
	if err != nil {
		return Source{}, false, err
	}
	every := scheduleAt(list.Changes, kind, at)
	if every == 0 || time.Since(at) >= api.CopiesKeptFor {
		return Source{}, false, nil
	}
	d.notef("using the scheduled copies up to %s", display.Time(at))
	return Source{since: at, Close: func() {}, get: func(ctx context.Context, room, field string) (earlier, error) {
		return d.stateAt(ctx, api.ExportOrder{Room: room, Field: field}, at, every)
	}}, true, nil
}

// scheduleAt returns the interval of a kind's scheduled copies at a time, or 0 if hosts made none then.
func scheduleAt(latestFirst []api.Change, kind string, at time.Time) time.Duration {
	for _, c := range latestFirst {
		if _, serves := c.KeepSeconds[kind]; serves && !c.Time.After(at) {
			return time.Duration(c.CopySeconds * float64(time.Second))
		}
	}
	return 0
}

// stateAt returns a room's latest known state that is not newer than at. That is the first state after at if it was saved
// before, and otherwise the last copy before at.
func (d Reader) stateAt(ctx context.Context, o api.ExportOrder, at time.Time, every time.Duration) (earlier, error) {
	c, err := d.copiesOf(ctx, o.Room)
	if err != nil {
		return earlier{}, err
	}
	next, _ := slices.BinarySearchFunc(c.Copies, at, func(c api.Copy, t time.Time) int { return c.Time.Compare(t) })
	hasNext := next < len(c.Copies)
	if !hasNext && !c.Gone {
		s, err := d.Cluster.Export(ctx, api.ExportOrder{Room: o.Room, Field: o.Field, From: api.FromStore})
		saved := s.Saved
		if err != nil && o.Field != "" { // the room may have lost the field since
			whole, failed := d.Cluster.Export(ctx, api.ExportOrder{Room: o.Room, From: api.FromStore})
			if failed != nil {
				return earlier{}, failed
			}
			saved = whole.Saved
		}
		if !saved.After(at) {
			return earlier{Exported: s}, err
		}
	}
	none := fmt.Errorf("%w is kept from that time", errNotInSource)
	endedWithoutCopy := c.Gone && !c.Lost && !hasNext
	switch {
	case hasNext && !c.Copies[next].Saved.After(at):
		o.Copy = c.Copies[next].Key
	case next == 0 || c.Copies[next-1].Cause == api.CauseEnd:
		return earlier{}, none
	case endedWithoutCopy && at.Sub(c.Copies[next-1].Time) > every: // it was short-lived, and had ended by then
		return earlier{}, none
	default:
		o.Copy = c.Copies[next-1].Key
	}
	s, err := d.Cluster.Export(ctx, o)
	return earlier{Exported: s, key: o.Copy}, err
}
