package roomtest

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// poster posts each input, and notes what comes of it.
type poster struct {
	got []string `cbor:"-"`
}

var posterRoutes = []rooms.Route{rooms.OnJoin((*poster).Join), rooms.OnInput((*poster).Input)}

func (p *poster) Join(rooms.Room, rooms.Member, []byte) error { return nil }

func (p *poster) Input(r rooms.Room, _ rooms.Member, data []byte) error {
	_ = rooms.RunTask(r, "post", data)
	return nil
}

func (p *poster) Leave(rooms.Room, rooms.Member, rooms.Reason) {}

func (p *poster) Done(r rooms.Room, _ rooms.Task, answer []byte, failed *rooms.TaskError) {
	p.got = append(p.got, fmt.Sprintf("%.20s %v", answer, failed))
}

func TestPost(t *testing.T) {
	var seen []string // what a server was asked
	answers := map[string][]func(http.ResponseWriter){}
	status := func(code int, body string) func(http.ResponseWriter) {
		return func(w http.ResponseWriter) {
			w.Header().Set("Location", "/elsewhere")
			w.Header().Set("Retry-After", "10")
			w.WriteHeader(code)
			_, _ = io.WriteString(w, body)
		}
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		seen = append(seen, r.Header.Get("Idempotency-Key"))
		if r.URL.String() != "/results?token=secret" || r.Header.Get("Authorization") != "Bearer x" ||
			r.Header.Get("Content-Type") != "application/json" {
			t.Errorf("asked for %s with %v", r.URL, r.Header)
		}
		next := answers[string(body)]
		answers[string(body)] = next[1:]
		next[0](w)
	}))
	defer server.Close()
	rt := New(t, rooms.Kind{
		Name: "poster", New: func() rooms.Handler { return new(poster) }, Routes: posterRoutes,
		Tasks: map[string]rooms.TaskFunc{
			"post": rooms.Post(server.URL+"/results?token=secret", http.Header{"authorization": {"Bearer x"}}),
		},
	})
	host := strings.TrimPrefix(server.URL, "http://")
	ann := rt.Join("ann", nil)
	for _, tc := range []struct {
		name    string
		answers []func(http.ResponseWriter)
		want    string
	}{
		{"taken", []func(http.ResponseWriter){status(201, "thanks")}, "thanks <nil>"},
		{"refused", []func(http.ResponseWriter){status(422, "no such player")}, "no such player " + host + " returned 422 Unprocessable Entity"},
		{"away", []func(http.ResponseWriter){status(503, "x"), status(429, "x"), status(401, "x"), status(200, "back")},
			"back <nil>"},
		{"see other", []func(http.ResponseWriter){status(303, "noted")}, "noted <nil>"},
		{"found", []func(http.ResponseWriter){status(302, "x")}, "x " + host + " returned 302 Found; redirects are not followed"},
		{"still at it", []func(http.ResponseWriter){status(500, "x"), status(409, "x"), status(200, "done")}, "done <nil>"},
		{"conflict", []func(http.ResponseWriter){status(409, "taken")}, "taken " + host + " returned 409 Conflict"},
		{"too long", []func(http.ResponseWriter){status(200, strings.Repeat("x", rooms.MaxTaskBytes+1))},
			" the result exceeds 65536 bytes"},
		{"refused at length", []func(http.ResponseWriter){status(404, strings.Repeat("x", rooms.MaxTaskBytes+1))},
			" " + host + " returned 404 Not Found"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			seen, answers[tc.name] = nil, tc.answers
			ann.Input(tc.name)
			rt.Advance(time.Hour)
			p := rt.Handler().(*poster)
			if len(p.got) != 1 || p.got[0] != tc.want {
				t.Errorf("the room got %q, want %q", p.got, tc.want)
			}
			if p.got = nil; len(seen) != len(tc.answers) || len(slices.Compact(seen)) != 1 || len(seen[0]) != 36 {
				t.Errorf("keys %q, want one %d times", seen, len(tc.answers))
			}
		})
	}
}
