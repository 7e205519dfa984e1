package clock

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
)

func TestHandlersTimeStandsStillAndNeverDecreases(t *testing.T) {
	began := time.Unix(5000, 0)
	c := Clock{Now: began.Add(time.Minute), Hold: Hold{Phase: Paused, Limit: deadline.InstantOf(began)}}
	for range 2 {
		if got := c.Shown(); !got.Equal(began) {
			t.Fatalf("a pause shows %v, want %v", got, began)
		}
	}
	c.Reveal()
	revealed := c.Now
	c.Now = c.Now.Add(time.Minute)
	if got := c.Shown(); !got.Equal(revealed) {
		t.Errorf("after Reveal it shows %v, want %v", got, revealed)
	}
}
