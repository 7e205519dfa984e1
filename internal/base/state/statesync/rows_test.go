package statesync

import (
	"math"
	"testing"
)

// TestRowsRoundAsOtherNumbersDo: rows have a way of their own to read what most of them consist of.
func TestRowsRoundAsOtherNumbersDo(t *testing.T) {
	type numbers struct {
		X float64 `share:"1/4"`
		N int64
		U uint64
	}
	type state struct {
		One  numbers
		Rows []numbers
	}
	const most = 1<<53 - 1
	s, c := state{Rows: make([]numbers, 40)}, Client{}
	shadow := NewShadow(planOf[state](t), nil)
	for _, x := range []float64{
		0, 0.125, 0.375, -0.125, -0.375, 0.1249999999, 1e9 + 0.125, 1 << 49, 1<<49 - 0.25, -1 << 49, 1<<50 + 0.5, most / 4,
		math.SmallestNonzeroFloat64, most, -most, 1e300, math.Inf(1), math.Inf(-1), 0.375,
	} {
		s.One = numbers{x, int64(max(min(x*1e3, most), -most)), uint64(max(min(x*1e3, most), 0))}
		s.Rows[33] = s.One
		compare(t, shadow, &s)
		if was := shadow.Changes(); was != nil {
			take(t, &c, was)
		} else {
			take(t, &c, shadow.Whole())
		}
		want := numbers{X: math.RoundToEven(x*4) / 4, N: s.One.N, U: s.One.U}
		tree := c.Tree()
		for _, got := range []any{tree["one"], tree["rows"].([]any)[33]} {
			g := got.(map[string]any)
			if g["x"] != want.X || g["n"] != float64(want.N) || g["u"] != float64(want.U) {
				t.Errorf("%v is shown as %v, want %+v", s.One, g, want)
			}
		}
	}
}
