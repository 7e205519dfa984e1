package callstats

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"
)

func TestMostFrequentRecentText(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Stats
		c := s.Counter(Handler{Kind: "reef", Name: "input"})
		for i := range 1000 {
			c.Failed(Nobody, fmt.Sprint("no row ", i))
			c.Failed(Nobody, strings.Repeat("x", i%100))
		}
		if got := s.Read()[0]; got.Errors != 2000 || got.Text != "no row 0" {
			t.Errorf("among many texts: %+v", got)
		}
		time.Sleep(2 * time.Minute)
		c.Failed(Nobody, "\x1b"+strings.Repeat("é", maxText))
		if got := s.Read()[0]; len(got.Text) != maxText-1 || !utf8.ValidString(got.Text) {
			t.Errorf("a new, long text: %q", got.Text)
		}
	})
}
