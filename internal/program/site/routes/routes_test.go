package routes_test

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/program/site/routes"
	"github.com/limpet-games/limpet/rooms/host"
)

func TestCheck(t *testing.T) {
	for patterns, want := range map[string]string{
		"/|GET /api/v1/{x}|/developers|game.example/a": "",
		"GET /readyz":          "/readyz is reserved",
		"game.example/dev/{x}": "/dev/ is reserved",
		"/%63lient/":           "/client/ is reserved",
		"login":                "missing /",
		"/a/{x}|/{y}/b":        `pattern "/{y}/b" conflicts with pattern "/a/{x}"`,
	} {
		var all []routes.Route
		for p := range strings.SplitSeq(patterns, "|") {
			all = append(all, routes.Route{Pattern: p, Handler: saying("")})
		}
		if err := routes.Check(all); (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", patterns, err, want)
		}
	}
}

func TestRequestsAndResponses(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.startHost(nil) // like one of an earlier release
		c.startHost(handlers{
			"GET /{room}": func(w http.ResponseWriter, r *http.Request) { say(w, "room", r.PathValue("room"), r.URL.RawQuery) },
			"GET /a/client": func(w http.ResponseWriter, r *http.Request) {
				say(w, r.RemoteAddr, r.URL, r.TLS != nil, r.Header["X-Forwarded-For"], r.Header["X-Real-Ip"], r.Header["X-Forwarded-Ssl"])
			},
			"POST /a/cookies": func(w http.ResponseWriter, r *http.Request) {
				for _, cookie := range r.Cookies() {
					http.SetCookie(w, cookie)
				}
				http.Redirect(w, r, "next", http.StatusSeeOther)
			},
			"/a/panic": func(w http.ResponseWriter, r *http.Request) {
				if r.URL.RawQuery == "late" {
					say(w, "half")
				}
				panic("secret")
			},
		})
		for range 5 {
			c.expect("GET /r%C3%A9%2Ff?a;b", "200 room ré/f a;b")
		}
		c.expect("HEAD /reef", "200")
		c.expect("GET /main.js", "200 script")
		c.expect("GET /readyz", `200 {"ready":true}`)
		c.expect("GET /", `200 {"ready":true}`)
		c.expect("GET /a/cookies", "405")
		c.expect("POST /a/none", "404")
		c.expect("GET /a/panic", "500 500 internal server error")
		c.expect("GET /a/panic?late", "broken")

		claims := []string{"X-Forwarded-For: 198.51.100.7", "X-Forwarded-Proto: https", "X-Real-IP: 198.51.100.8", "X-Forwarded-Ssl: on"}
		c.expect("GET /a/client", "200 192.0.2.1:0 http://10.0.0.1:8080/a/client false [192.0.2.1] [] []", claims...)
		if got := text(c.send("10.9.9.9", "GET /a/client", nil, claims...)); got != "200 198.51.100.7:0 https://10.0.0.1:8080/a/client true [198.51.100.7] [] []" {
			c.Errorf("through a trusted proxy: %s", got)
		}
		resp, err := c.send(player, "POST /a/cookies", nil, "Cookie: a=1; b=2")
		if got := text(resp, err); got != "303" || resp.Header.Get("Location") != "/a/next" || len(resp.Cookies()) != 2 {
			c.Errorf("cookies and a redirect: %s %v", got, resp)
		}
	})
}

func TestUnknownPathsAreUnavailableWithoutAHost(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.expect("POST /login", "503")
		c.expect("GET /scores", "503")
		c.expect("GET /main.js", "200 script")
		c.expect("GET /client/none.js", "404")
		c.expect("GET /", `503 {"ready":false}`)
		c.startHost(nil)
		c.expect("GET /scores", "404")
	})
}

func TestLoginAndBackend(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.startHost(handlers{
			"POST /login/{user}": func(w http.ResponseWriter, r *http.Request) {
				token, err := host.IssueToken(r, r.PathValue("user"), 10*time.Second, map[string]int{"level": 3})
				if err != nil {
					http.Error(w, err.Error(), http.StatusBadRequest)
					return
				}
				say(w, token)
			},
			"GET /me": func(w http.ResponseWriter, r *http.Request) {
				who := host.CallerOf(r)
				say(w, "<"+who.User+">", bytes.Contains(who.Claims, []byte(`"level":3`)))
			},
			"POST /backend": func(w http.ResponseWriter, r *http.Request) {
				say(w, text(host.Backend(r).Post(r.Header.Get("To"), "", r.Body)))
			},
		})
		bearer := "Authorization: Bearer " + strings.TrimPrefix(text(c.send(player, "POST /login/ada", nil)), "200 ")
		c.expect("GET /me", "200 <ada> true", bearer)
		c.expect("GET /me", "200 <> false", bearer+"x")
		c.expect("GET /me", "200 <> false")
		c.expect("POST /login/guest~"+strings.Repeat("a", 24), "400 issue token: ")

		for _, call := range [][3]string{
			{"/api/v1/rooms", `{"kind": "counter", "name": "a"}`, "200 201"},
			{"/api/v1/rooms/counter/a/commands", "", "200 200 1"},
			{"/api/v1/rooms/counter/b/commands", "", "200 404"},
			{"/api/v1/rooms/../bans", "", "200 broken"},
			{"/v1/drain", "", "200 broken"},
			{"/api/v1/bans", `{"user": "ada", "for": 60}`, "200 20"},
		} {
			if got := text(c.send(player, "POST /backend", strings.NewReader(call[1]), "To: "+call[0])); !strings.HasPrefix(got, call[2]) {
				c.Errorf("%s: got %s, want %s", call[0], got, call[2])
			}
		}
		time.Sleep(5 * time.Second)
		c.expect("GET /me", "403", bearer)
		time.Sleep(6 * time.Second)
		c.expect("GET /me", "200 <> false", bearer)
	})
}

func TestBodiesAreStreamed(t *testing.T) {
	simulate(t, func(c *cluster) {
		var written atomic.Int64
		ended := make(chan struct{})
		c.startHost(handlers{
			"POST /count": func(w http.ResponseWriter, r *http.Request) {
				n, err := io.Copy(io.Discard, r.Body)
				say(w, n, err)
			},
			"POST /ignore": saying("ignored"),
			"GET /hang":    func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done(); ended <- struct{}{} },
			"GET /events": func(w http.ResponseWriter, r *http.Request) {
				for r.Context().Err() == nil {
					say(w, "event")
					w.(http.Flusher).Flush()
					select {
					case <-time.After(70 * time.Second):
					case <-r.Context().Done():
					}
				}
				ended <- struct{}{}
			},
			"GET /endless": func(w http.ResponseWriter, _ *http.Request) {
				for n, err := 0, error(nil); err == nil; n, err = w.Write(make([]byte, 10_000)) {
					written.Add(int64(n))
				}
				ended <- struct{}{}
			},
		})
		upload := func(path string, body io.Reader, want string, headers ...string) {
			if got := text(c.send(player, "POST "+path, body, headers...)); !strings.HasPrefix(got, want) {
				c.Errorf("upload to %s: got %q, want %q", path, got, want)
			}
		}
		big := make([]byte, 32<<20+1)
		upload("/count", bytes.NewReader(big[:1e6]), "200 1000000 <nil>", "Expect: 100-continue")
		upload("/count", bytes.NewReader(big), "413", "Expect: 100-continue")
		upload("/count", bufio.NewReader(bytes.NewReader(big)), "413") // of unknown length
		upload("/ignore", bytes.NewReader(big[:1e6]), "200 ignored")

		resp, err := c.send(player, "GET /events", nil)
		c.must(err)
		_, err = io.ReadFull(resp.Body, make([]byte, 2*len("event\n")))
		c.must(err)
		left := time.Now()
		c.must(resp.Body.Close())
		if <-ended; time.Since(left) > time.Second {
			c.Errorf("the handler was canceled %v after its client had left", time.Since(left))
		}

		resp, err = c.send(player, "GET /endless", nil)
		c.must(err)
		if <-ended; written.Load() > 1<<20 {
			c.Errorf("%d bytes were buffered for a client that does not read", written.Load())
		}
		c.must(resp.Body.Close())

		c.expect("GET /hang", "504")
		<-ended
	})
}

func TestOneAddressCannotTakeAllRequests(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.startHost(handlers{"/slow": func(http.ResponseWriter, *http.Request) { time.Sleep(20 * time.Second) }})
		var all sync.WaitGroup
		for range 768 {
			all.Go(func() { c.expect("GET /slow", "200") })
			time.Sleep(10 * time.Millisecond)
		}
		c.expect("GET /slow", "429")
		for range 232 { // these get their turn in time
			all.Go(func() { c.expect("GET /slow", "200") })
		}
		if got := text(c.send("192.0.2.2", "GET /slow", nil)); got != "200" {
			c.Errorf("another address: %s", got)
		}
		all.Wait()
		c.expect("GET /slow", "200")
	})
}

func TestOnlySafeRequestsAreRepeated(t *testing.T) {
	for _, test := range []struct {
		method string
		hosts  int
		want   string
	}{{"GET", 3, "200 second"}, {"POST", 3, "502"}, {"GET", 2, "502"}} {
		simulate(t, func(c *cluster) {
			var runs atomic.Int32
			for i := range test.hosts {
				running := make(chan *node, 1)
				running <- c.startHost(handlers{"/crash": func(w http.ResponseWriter, _ *http.Request) {
					if runs.Add(1) == 1 {
						(<-running).Kill()
					}
					say(w, "second", i)
				}})
			}
			c.expect(test.method+" /crash", test.want)
		})
	}
}

func TestRollout(t *testing.T) {
	simulate(t, func(c *cluster) {
		slow := func(w http.ResponseWriter, _ *http.Request) { time.Sleep(time.Second); say(w, "done") }
		old := c.startHost(handlers{"POST /pay": slow, "/old": saying("old")})
		var all sync.WaitGroup
		all.Go(func() {
			for range 80 {
				all.Go(func() { c.expect("POST /pay", "200 done") })
				time.Sleep(200 * time.Millisecond)
			}
		})
		next := c.startHost(handlers{"POST /pay": slow, "/new": saying("new")})
		for range 5 {
			c.expect("GET /old", "200 old")
			c.expect("GET /new", "200 new")
		}
		old.stop()
		time.Sleep(2 * time.Second)
		next.stop() // requests wait for its successor
		last := c.startHost(handlers{"POST /pay": slow})
		all.Wait()
		time.Sleep(15 * time.Second)
		c.expect("GET /old", "404")

		last.Kill()
		time.Sleep(30 * time.Second)
		c.expect("POST /pay", "503")
		c.expect("GET /main.js", "200 script")

		c.startHost(handlers{"POST /pay": slow})
		all.Go(func() { c.expect("POST /pay", "200 done") })
		time.Sleep(100 * time.Millisecond)
		c.gateway.stop()
		all.Wait()
	})
}

func TestFailingRoutesAreReported(t *testing.T) {
	simulate(t, func(c *cluster) {
		host := c.startHost(handlers{
			"GET /a/scores":  func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "no such table", http.StatusBadGateway) },
			"GET /a/private": func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "no", http.StatusForbidden) },
		})
		for range 10 {
			c.expect("GET /a/scores", "502 no such table")
			c.expect("GET /a/private", "403 no")
		}
		time.Sleep(15 * time.Second)
		ops := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return host.Dial(ctx, "10.0.0.2:7402")
		}}}
		const want = `"detail":"HTTP route GET /a/scores failed in 10 of 10 calls, most often with \"status 502: no such table\""`
		if got := text(ops.Get("http://127.0.0.1:7402/v1/health")); !strings.Contains(got, want) || strings.Contains(got, "private") {
			c.Errorf("health: %s", got)
		}
	})
}
