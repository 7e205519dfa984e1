package inflight

import (
	"testing"

	"github.com/limpet-games/limpet/wire"
)

func TestRequestBeyondTheLimitIsBusyUntilOneEnds(t *testing.T) {
	l := New(1, "too many")
	release, err := l.Acquire()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := l.Acquire(); err == nil || wire.CodeOf(err).Code != wire.CodeBusy {
		t.Errorf("the second request gets %v, want busy", err)
	}
	release()
	if _, err := l.Acquire(); err != nil {
		t.Errorf("after the first has ended: %v", err)
	}
}
