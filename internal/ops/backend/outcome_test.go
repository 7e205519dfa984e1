package backend

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

// TestBackendOutcomes: 503 says that nothing was done, and a key gets its first answer from a room that is gone.
func TestBackendOutcomes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var (
			timeout     = wire.Refuse(wire.CodeTimeout, "")
			busy        = wire.Refuse(wire.CodeBusy, "")
			unavailable = wire.Refuse(wire.CodeUnavailable, "")
			noRoom      = wire.Refuse(wire.CodeNoRoom, "")
			dropped     = reason.Refuse(reason.AnswerDropped)
		)
		const tell, create, read = "POST /rooms/{kind}/{name}/commands", "POST /rooms", "GET /rooms/{kind}/{name}"
		for name, c := range map[string]struct {
			request string
			noKey   bool
			script  scripted
			want    string // the status and a part of the body
		}{
			"refused":                   {tell, false, scripted{answers: []error{busy, unavailable}}, "503 "},
			"timeout, then refused":     {tell, false, scripted{answers: []error{timeout, busy, unavailable}}, "504 "},
			"timeout, then no host":     {tell, false, scripted{answers: []error{timeout}, resolves: []error{nil, unavailable}}, "504 "},
			"link lost, then refused":   {tell, false, scripted{answers: []error{io.EOF, unavailable}}, "504 "},
			"timeout, then done":        {tell, false, scripted{answers: []error{timeout, nil}}, "200 done"},
			"the game's own words":      {tell, false, scripted{answers: []error{wire.Refuse(wire.CodeRefused, "unknown request buy")}}, "422 "},
			"answer dropped":            {tell, true, scripted{answers: []error{dropped, nil}}, "504 "},
			"closed":                    {tell, false, scripted{resolves: []error{noRoom}, recalled: api.Recalled{Found: true, Data: []byte("first")}}, "200 first"},
			"closed after a refusal":    {tell, false, scripted{resolves: []error{noRoom}, recalled: api.Recalled{Found: true, Code: wire.CodeRefused, Text: "no"}}, "422 "},
			"closed, new key":           {tell, false, scripted{resolves: []error{noRoom}}, "404 "},
			"closed, store down":        {tell, false, scripted{resolves: []error{noRoom}, recallErr: timeout}, "503 "},
			"timeout, closed, and down": {tell, false, scripted{answers: []error{timeout}, resolves: []error{nil, noRoom}, recallErr: busy}, "504 "},
			"not created":               {create, true, scripted{resolves: []error{unavailable}, saved: noRoom}, "503 "},
			"created and stored":        {create, true, scripted{resolves: []error{unavailable}}, "504 "},
			"perhaps created":           {create, true, scripted{resolves: []error{unavailable}, saved: unavailable}, "504 "},
			"created and closed":        {create, false, scripted{resolves: []error{noRoom}, recalled: api.Recalled{Found: true}}, "201 "},
			"crash between two reads":   {read, true, scripted{epochs: []wire.Epoch{1, 2}}, `200 "members":2`},
		} {
			method, path, _ := strings.Cut(c.request, " ")
			r := httptest.NewRequest(method, prefix+strings.Replace(path, "{kind}/{name}", "chat/x", 1),
				strings.NewReader(`{"kind":"chat"}`))
			if !c.noKey {
				r.Header = http.Header{"Idempotency-Key": {"one"}}
			}
			w := c.script.serve(r)
			if status, part, _ := strings.Cut(c.want, " "); fmt.Sprint(w.Code) != status || !strings.Contains(w.Body.String(), part) {
				t.Errorf("%s: %d %s, want %s", name, w.Code, w.Body, c.want)
			}
		}
	})
}

func TestOneKeyForSeveralRequests(t *testing.T) {
	ids := map[wire.Instance]string{}
	for _, pattern := range []string{"POST /api/v1/rooms", "POST /api/v1/rooms/{kind}/{name}/commands"} {
		for _, room := range []string{"chat/a", "chat/b"} {
			r := &http.Request{Pattern: pattern, Header: http.Header{"Idempotency-Key": {"match 7"}}}
			id, keyed, err := requestID(r, room)
			if other, has := ids[id]; has || !keyed || err != nil {
				t.Errorf("%s for %s has the id of %s: keyed %t, %v", pattern, room, other, keyed, err)
			}
			ids[id] = pattern + " for " + room
		}
	}
}
