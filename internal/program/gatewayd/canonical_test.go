package gatewayd

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// web/test/elsewhere.mjs runs the page in a browser.
func TestOnlyVisitsToAnAliasAreRedirected(t *testing.T) {
	h := toCanonicalHost(canonicalAmong([]string{"a.example", "www.b.example", "c.example", "b.example", "www.a.example"}), http.NotFoundHandler())
	const page, served = "Accept: text/html", "404"
	for request, want := range map[string]string{
		"GET https://www.a.example/?room=1":                               "308 https://a.example/?room=1",
		"GET https://B.example:8443/":                                     "308 https://www.b.example:8443/",
		"GET https://www.a.example/x?\"><b>|" + page:                      `href="https://a.example/x?&#34;&gt;&lt;b&gt;"`,
		"GET https://a.example" + movePath:                                "<script>",
		"GET https://a.example/|" + page:                                  served,
		"GET https://www.c.example/|" + page:                              served,
		"GET https://c.example" + movePath:                                served,
		"GET https://www.a.example/main.js":                               served,
		"POST https://www.a.example/login|" + page:                        served,
		"GET https://www.a.example/|Sec-Fetch-Dest: iframe|" + page:       served,
		"GET https://www.a.example/|Cookie: " + stayCookie + "=1|" + page: served,
	} {
		lines := strings.Split(request, "|")
		method, target, _ := strings.Cut(lines[0], " ")
		w, r := httptest.NewRecorder(), httptest.NewRequest(method, target, nil)
		for _, line := range lines[1:] {
			name, value, _ := strings.Cut(line, ": ")
			r.Header.Set(name, value)
		}
		h.ServeHTTP(w, r)
		if got := fmt.Sprintln(w.Code, w.Header().Get("Location"), w.Body); !strings.Contains(got, want) || (w.Code == 404) != (want == served) {
			t.Errorf("%s: got %.200q, want %q", request, got, want)
		}
	}
}
