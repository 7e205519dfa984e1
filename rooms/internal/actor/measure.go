package actor

import (
	"log/slog"
	"math"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// Number is a metric that the handler publishes.
type Number struct {
	Name  string
	Value float64
}

// Measures reports whether the handler is a rooms.Measured.
func (r *Room) Measures() bool { _, ok := r.game.handler.(rooms.Measured); return ok }

// Measure appends the handler's metrics to b. The call is read-only and does
// not make the room dirty. A panic fails the room as in any other call.
func (r *Room) Measure(now time.Time, b []Number) []Number {
	h, ok := r.game.handler.(rooms.Measured)
	if !ok || !r.beginEvent(now) || !r.runs() {
		return b
	}
	readOnly, source := r.readOnly, *r.source
	r.readOnly = true
	defer func() { r.readOnly, *r.source = readOnly, source }()
	first := len(b)
	add := func(name string, v float64) {
		switch {
		case len(b)-first == rooms.MaxNumbers:
			r.log.Error("room metric dropped: too many metrics", slog.String("number", name))
		case !numberName(name) || math.IsNaN(v) || math.IsInf(v, 0):
			r.log.Error("room metric dropped: invalid name or value", slog.String("number", name), slog.Float64("value", v))
		default:
			b = append(b, Number{name, v})
		}
	}
	r.call(callOf(callMeasure, 0, "", 0), "", func() { h.Measure(r, add) })
	return b
}

func numberName(s string) bool {
	for i := range len(s) {
		if c := s[i]; !(c >= 'a' && c <= 'z' || c >= '0' && c <= '9' || c == '_') {
			return false
		}
	}
	return s != "" && len(s) <= rooms.MaxLabelBytes
}
