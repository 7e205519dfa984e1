package supervisor

import (
	"testing"
	"time"
)

func TestBackOff(t *testing.T) {
	for _, c := range []struct {
		down time.Duration
		soon int
		want time.Duration
	}{
		{0, 0, 0}, {0, 1, 0}, {0, 2, time.Second}, {0, 3, 2 * time.Second}, {0, 99, maxBackOff},
		{3 * time.Second, 1, 3 * time.Second}, {3 * time.Second, 2, 6 * time.Second}, {3 * time.Second, 9, maxBackOff},
	} {
		if got := backOff(c.down, c.soon); got != c.want {
			t.Errorf("backOff(%s, %d) is %s, want %s", c.down, c.soon, got, c.want)
		}
	}
}
