package gatewayd

import (
	"strings"
	"testing"
)

func TestIOURingIsTriedOnlyWhereThatIsSafeOrAsked(t *testing.T) {
	for _, c := range []struct {
		setting         ioURing
		filtered, tries bool
	}{{"auto", false, true}, {"auto", true, false}, {"on", true, true}, {"off", false, false}} {
		b, err := c.setting.batcher(c.filtered)
		b.Close()
		if tried := err == nil || !strings.Contains(err.Error(), "--io-uring"); tried != c.tries {
			t.Errorf("%s, with a filter %v: %v", c.setting, c.filtered, err)
		}
	}
}
