package call

import (
	"log/slog"
	"math"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
)

// Number is a metric that the handler publishes.
type Number struct {
	Name  string
	Value float64
}

// Measures reports whether the handler is a rooms.Measured.
func (c *Caller) Measures() bool { return game.Is[rooms.Measured](c.Game.Handler) }

// Measure appends the handler's metrics to b. The call is read-only and does
// not make the room dirty. A panic fails the room as in any other call.
func (c *Caller) Measure(h rooms.Measured, b []Number) []Number {
	readOnly, source := c.env.ReadOnly, *c.env.Source
	c.env.ReadOnly = true
	defer func() { c.env.ReadOnly, *c.env.Source = readOnly, source }()
	first := len(b)
	add := func(name string, v float64) {
		switch {
		case len(b)-first == rooms.MaxNumbers:
			c.env.Log.Error("room metric dropped: too many metrics", slog.String("number", name))
		case !numberName(name) || math.IsNaN(v) || math.IsInf(v, 0):
			c.env.Log.Error("room metric dropped: invalid name or value", slog.String("number", name), slog.Float64("value", v))
		default:
			b = append(b, Number{name, v})
		}
	}
	c.Call(poison.OfCall(poison.Measure, 0, "", 0), "", func() { h.Measure(c.room, add) })
	return b
}

func numberName(s string) bool {
	for i := range len(s) {
		isLetter, isDigit := 'a' <= s[i] && s[i] <= 'z', '0' <= s[i] && s[i] <= '9'
		if !isLetter && !isDigit && s[i] != '_' {
			return false
		}
	}
	return s != "" && len(s) <= rooms.MaxLabelBytes
}
