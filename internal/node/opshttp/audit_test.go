package opshttp

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/metric"
)

func TestBackendsAreAudited(t *testing.T) { synctest.Test(t, testBackendsAreAudited) }

func testBackendsAreAudited(t *testing.T) {
	var log bytes.Buffer
	tokens := tokenFile(t, "backend backend-token-for-tests matchmaker\n")
	o, err := New(Flags{Addr: "127.0.0.1:0", TokenFile: tokens}, zerolog.New(&log), metric.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	o.HandleRole(RoleBackend, "/api/v1/", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n, _ := io.Copy(io.Discard, r.Body)
		AuditAbout(r.Context(), r.URL.Query().Get("user"))
		w.WriteHeader(http.StatusCreated)
		_, _ = fmt.Fprint(w, OperatorOf(r.Context()), " ", n)
	}))
	path := "/api/v1/rooms/chat/" + strings.Repeat("n", 64) + "/commands"
	body := "password" + strings.Repeat("x", MaxRequest) // backends have limits of their own
	r := httptest.NewRequest("POST", "http://127.0.0.1"+path, strings.NewReader(body))
	r.Header.Set("Authorization", "bearer backend-token-for-tests") // the scheme is case-insensitive
	w := httptest.NewRecorder()
	o.guard(o.mux).ServeHTTP(w, r)
	if want := fmt.Sprint("matchmaker ", len(body)); w.Body.String() != want {
		t.Errorf("the handler says %q, want %q", w.Body, want)
	}
	line := log.String()
	for _, want := range []string{`"audit":"POST ` + path + `"`, `"by":"matchmaker"`, `"role":"backend"`, `"status":201`} {
		if !strings.Contains(line, want) {
			t.Errorf("the audit log lacks %s: %s", want, line)
		}
	}
	if strings.Contains(line, "password") || strings.Contains(line, "token-for-tests") {
		t.Errorf("audit log: %s", line)
	}

	// Many commands neither flood the log nor hide other requests.
	ask := func(method, path string) {
		r := httptest.NewRequest(method, "http://127.0.0.1"+path, nil)
		r.Header.Set("Authorization", "Bearer backend-token-for-tests")
		o.guard(o.mux).ServeHTTP(httptest.NewRecorder(), r)
	}
	for range 2 * maxRoutine {
		ask("POST", path)
	}
	ask("POST", "/api/v1/bans?user=ann")
	ask("DELETE", "/api/v1/bans/bob")
	if n := strings.Count(log.String(), "/commands"); n != maxRoutine {
		t.Errorf("%d commands are logged, want %d", n, maxRoutine)
	}
	for _, want := range []string{`"about":"ann"`, "DELETE /api/v1/bans/bob"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the audit log lacks %s", want)
		}
	}
}
