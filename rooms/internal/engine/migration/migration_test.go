package migration

import (
	"testing"
	"time"
)

func TestPausesAreLimitedAndSummarized(t *testing.T) {
	var p Pauses
	if got := p.Summary(); got != (Percentiles{}) {
		t.Errorf("no samples: %+v", got)
	}
	for i := range maxPauses {
		p.Add(time.Duration(100-i%100) * time.Millisecond)
	}
	p.Add(time.Hour)
	if got, want := p.Summary(), (Percentiles{P50: 50, P99: 99, Max: 100}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
