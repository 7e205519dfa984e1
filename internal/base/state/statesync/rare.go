package statesync

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// A top-level field with the option every=INTERVAL is rare: after a change has been sent, the field is held for that long.
// A comparison does not read a held field, but keeps what clients have.

// rareField is the state of a rare field in a Shadow.
type rareField struct {
	heldUntil time.Time
	held      bool // in the last comparison
}

// parseEvery parses the value of the option every.
func parseEvery(text, path string) (time.Duration, error) {
	d, err := time.ParseDuration(text)
	if err != nil || d < time.Millisecond || d > time.Hour {
		return 0, fmt.Errorf("%s has the option every=%s: want an interval from 1ms to 1h, as in every=500ms", path, text)
	}
	return d, nil
}

// setEvery records the option every of a field, if it has that.
func (c *compiler) setEvery(path string, t tag, top bool) error {
	switch {
	case t.every == 0:
		return nil
	case !top:
		return fmt.Errorf("%s has the option every, which is only for the fields of %s itself: "+
			"move the value to a map or a slice there", path, rootName(c.plan.view.Elem()))
	case c.plan.rare == nil:
		c.plan.rare = map[string]time.Duration{}
	}
	c.plan.rare[path] = t.every
	return nil
}

// SetTime sets the time of the following comparisons. Unless all is set, they skip the rare fields that are held then.
func (s *Shadow) SetTime(now time.Time, all bool) { s.now, s.holds = now, !all }

// HeldUntil returns when the first field may be read that the last comparison has skipped, or zero if there is none.
func (s *Shadow) HeldUntil() (first time.Time) {
	for _, f := range s.rare {
		if f.held && (first.IsZero() || f.heldUntil.Before(first)) {
			first = f.heldUntil
		}
	}
	return first
}

// hold reports whether the comparison in progress skips a top-level field. It then keeps the field's faults.
func (s *Shadow) hold(path string) bool {
	if s.plan.rare[path] == 0 {
		return false
	}
	f := s.rare[path]
	f.held = s.holds && !s.renewed && s.now.Before(f.heldUntil)
	s.rare[path] = f
	for _, x := range s.lastFaults {
		isWithin := x.Field == path || strings.HasPrefix(x.Field, path+".")
		if f.held && isWithin && !slices.Contains(s.reader.faults, x) {
			s.reader.faults = append(s.reader.faults, x)
		}
	}
	return f.held
}

// noteRead holds a top-level field that has just been read, if it is rare and has changed.
func (s *Shadow) noteRead(path string, changed func() bool) {
	if every := s.plan.rare[path]; every > 0 && !s.renewed && changed() {
		s.rare[path] = rareField{heldUntil: s.now.Add(every)}
	}
}

// keep gives a value of r the cells that it has in was, which is r's other side.
func (r *row) keep(f *form, was *row) {
	c := &f.cells
	copy(r.nums[c.num:c.numEnd], was.nums[c.num:c.numEnd])
	copy(r.texts[c.text:c.textEnd], was.texts[c.text:c.textEnd])
	for _, t := range r.kids[c.kid:c.kidEnd] {
		t.equalize(r.side)
	}
}

// keep makes a side equal to the other.
func (v *sightRows) keep(side int) {
	v.t.equalize(side)
	if v.team {
		clear(v.seats[side])
		maps.Copy(v.seats[side], v.seats[1-side])
	}
}

// changed reports whether the sides differ.
func (v *sightRows) changed() bool { return !v.t.same(0, 1) || !maps.Equal(v.seats[0], v.seats[1]) }
