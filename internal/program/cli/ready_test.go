package cli

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

func TestReadySaysWhyNot(t *testing.T) {
	var refused atomic.Bool
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if refused.Load() {
			http.Error(w, `{"ready":false,"reasons":{"rooms":"build v2 would lose stored data"}}`, http.StatusServiceUnavailable)
		}
	}))
	defer node.Close()
	if status, out, errOut := say("ready", node.URL); status != 0 {
		t.Errorf("status %d: %s%s", status, out, errOut)
	}
	refused.Store(true)
	if status, _, errOut := say("ready", node.URL); status != 1 || !strings.Contains(errOut, "would lose stored data") {
		t.Errorf("status %d: %s", status, errOut)
	}
}
