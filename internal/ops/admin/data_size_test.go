package admin

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestLargeStateIsRefusedBeforeItIsRead(t *testing.T) {
	rest := strings.Repeat("1,", 200_000)
	for start, refused := range map[string]bool{
		`{"room": "canvas/1", "force": true, "state": [`:   true,
		`{"room": "state", "edit": {"before": {"state": [`: false,
		`[`: false,
	} {
		body := strings.NewReader(start + rest)
		r := httptest.NewRequest(http.MethodPost, "/v1/data/import", body)
		r.ContentLength = 100_000_000
		err := checkStateLength(r)
		if (err != nil) != refused || body.Len() < len(rest)/2 {
			t.Errorf("%s: %v, with %d bytes unread", start, err, body.Len())
		}
		if all, _ := io.ReadAll(r.Body); !refused && string(all) != start+rest {
			t.Errorf("%s: the body has changed", start)
		}
	}
}
