package migration

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
)

func TestPausesAreLimitedAndSummarized(t *testing.T) {
	var p Pauses
	if got := p.Summary(); got != (api.Pauses{}) {
		t.Errorf("no samples: %+v", got)
	}
	for i := range maxPauses {
		p.Add(time.Duration(100-i%100) * time.Millisecond)
	}
	p.Add(time.Hour)
	if got, want := p.Summary(), (api.Pauses{P50: 50, P99: 99, Max: 100}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
