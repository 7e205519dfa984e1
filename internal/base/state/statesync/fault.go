package statesync

import (
	"fmt"
	"slices"
	"strings"
)

// Fault identifies a field whose value cannot be shared as its type declares.
// Other values are unaffected.
type Fault struct {
	Field string // path in the Go types, such as Table.Seats.Name
	Cause Cause
}

// Cause is the reason for a Fault. It determines what clients receive instead.
type Cause uint8

// Values of Cause.
const (
	TooLarge     Cause = iota + 1 // omitted: the state would exceed its size limit
	TooManyRows                   // omitted
	BigInteger                    // sent as a string
	BigKey                        // sent as a string
	NotInSteps                    // sent as a float: NaN, infinite, or too large for its precision
	DuplicateKey                  // all rows of the list are sent
	KeysCollide                   // the map's rows with those keys are omitted
	NilRow                        // sent as null
	NoPosition                    // the row of a Near is omitted
	NoState                       // Shared failed: clients keep the last state
	NoEye                         // Eye failed: the member keeps its area of interest
	Crowded                       // the farthest rows of a Near are omitted for one member
)

var causes = [...]string{
	TooLarge: fmt.Sprintf("is too large, and is sent as null: the limits are %d bytes for all members, %d per Own entry and %d per Near row",
		MaxAll, MaxOwn, MaxAlone),
	TooManyRows:  fmt.Sprintf("has more than %d rows, and is omitted", maxRows),
	BigInteger:   `has an integer beyond 2^53, which JavaScript receives as a string: tag the field share:"text"`,
	BigKey:       `has a key beyond 2^53, which JavaScript receives as a string: tag a map share:"textkeys", a key field share:"key,text"`,
	NotInSteps:   "has a number that is NaN, infinite or beyond 2^53 steps of its precision, and is sent as a float64",
	DuplicateKey: "has two rows with the same key, which clients cannot distinguish",
	KeysCollide:  "has keys that are equal once encoded, such as invalid UTF-8: their rows are omitted",
	NilRow:       `has a nil row, which JavaScript receives as null: tag it share:"sparse" to declare that, or share:"compact" to skip it`,
	NoPosition:   "has a row whose At or Extent panicked: that row is omitted",
	NoState:      "failed, and the state is not updated: see the host's log",
	Crowded: fmt.Sprintf("has too much within reach, and only the nearest rows are sent: the limits are %d rows, and %d bytes for all Near fields",
		MaxNear, MaxView),
	NoEye: "panicked, and this member's area of interest is not updated: see the host's log",
}

// Error returns the field and the cause. It contains no state values, so it is
// safe to send to any member.
func (f Fault) Error() string { return f.Field + " " + causes[f.Cause] }

// Harmless reports whether clients still receive the exact value, so
// that the fault matters only to the game's developer.
func (f Fault) Harmless() bool { return f.Cause == BigKey || f.Cause == NilRow }

// Omits reports whether the fault causes a value to be omitted.
func (f Fault) Omits() bool {
	return f.Cause == TooLarge || f.Cause == TooManyRows || f.Cause == KeysCollide || f.Cause == NoPosition
}

// report records a fault of the comparison in progress.
func (r *reader) report(f *form, why Cause) {
	x := Fault{f.path, why}
	r.reports++
	if r.own != nil && !x.Harmless() {
		r.own.faulty[r.entry] = true
	}
	if !slices.Contains(r.faults, x) {
		r.faults = append(r.faults, x)
	}
}

// Faults returns the faults of the last comparison.
func (s *Shadow) Faults() []Fault { return s.reader.faults }

// Private reports whether a fault is inside an Own. Such a fault may be
// reported only to the members that it Affects.
func (s *Shadow) Private(f Fault) bool {
	return slices.ContainsFunc(s.sights, func(v *sightRows) bool {
		rest, ok := strings.CutPrefix(f.Field, v.rows.path)
		return !v.near && ok && (rest == "" || rest[0] == '.')
	})
}

// Affects reports whether the last comparison found a fault in a member's entry of an Own.
func (s *Shadow) Affects(member uint64) bool {
	return slices.ContainsFunc(s.sights, func(v *sightRows) bool {
		return len(v.faulty) > 0 && v.faulty[v.slotOf(s.side, member)]
	})
}

// Panicked returns the value with which At panicked in the last comparison, or
// nil. It must not be sent to clients.
func (s *Shadow) Panicked() any { return s.reader.panicked }
