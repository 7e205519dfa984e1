package pressure

import (
	"runtime"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/process"
)

func TestLoadCountsProcessors(t *testing.T) {
	var c cpuClock
	now, cores := time.Now(), time.Duration(runtime.GOMAXPROCS(0))
	if p := c.percent(now, time.Hour); p != 0 {
		t.Errorf("first reading is %v %%", p)
	}
	for _, tc := range []struct {
		used time.Duration
		want float64
	}{{0, 0}, {cores * time.Second / 2, 50}, {cores * time.Second, 100}, {cores * 2 * time.Second, 100}} {
		now = now.Add(time.Second)
		if p := c.percent(now, c.used+tc.used); p != tc.want {
			t.Errorf("%s of %d processors in a second: %v %%, want %v", tc.used, cores, p, tc.want)
		}
	}
	if process.CPUTime() == 0 {
		t.Error("this process is said to have used no processor")
	}
}

func TestAverageOfIrregularSamples(t *testing.T) {
	var c cpuClock
	c.sample(time.Now(), 0)
	const slice = 10 * time.Millisecond // of each second
	for range 30 {
		c.sample(c.at.Add(time.Second-slice), c.used)
		c.sample(c.at.Add(slice), c.used+slice*time.Duration(runtime.GOMAXPROCS(0)))
	}
	if c.average < 0.8 || c.average > 1.2 {
		t.Errorf("got %.1f%%, want about 1%%", c.average)
	}
}
