package save

import (
	"math"
	"testing"
)

func TestBudgetFallsAtOnceAndRisesSlowly(t *testing.T) {
	for _, c := range []struct {
		from Budget
		load float64
		want Budget
	}{{Full, 0, Full}, {Full, 0.4, Full}, {Full, 0.65, 0.625}, {Full, 0.9, Least}, {Least, 7, Least}, {Least, 0, 0.325}} {
		if got := c.from.Follow(c.load); math.Abs(float64(got-c.want)) > 1e-9 {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
