package gateway

import (
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/socket/handshakes"
)

func staticRequest(path string) string {
	return "GET " + path + " HTTP/1.1\r\nHost: game.example\r\n\r\n"
}

func TestStaticTransfersLastWhileTheyProgress(t *testing.T) {
	simulate(t, func(t testing.TB) {
		const size = 1 << 20
		failed := make(chan error, 1)
		n := start(t, func(c *Config) {
			c.Static = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				got, err := io.Copy(io.Discard, r.Body)
				if err == nil && got > 0 {
					time.Sleep(2 * httpIdleTimeout)
					err = r.Context().Err()
				}
				if err == nil {
					_, err = w.Write(make([]byte, size))
				}
				failed <- err
			})
		})
		download := func(c *rawClient) {
			t.Helper()
			body := c.response().Body
			for got := 0; got < size; got += 32 << 10 {
				if _, err := io.CopyN(io.Discard, body, 32<<10); err != nil {
					t.Fatalf("after %d bytes: %v", got, err)
				}
				time.Sleep(5 * time.Second)
			}
			must(t, <-failed)
		}
		for _, path := range []string{"/", "/game.wasm"} {
			c := n.request(staticRequest(path))
			must(t, c.nc.SetDeadline(time.Time{}))
			download(c)
		}

		c := n.request("POST /upload HTTP/1.1\r\nHost: game.example\r\nContent-Length: 5\r\n\r\n")
		must(t, c.nc.SetDeadline(time.Time{}))
		for range 5 {
			time.Sleep(httpIdleTimeout / 2)
			write(t, c.nc, []byte("x"))
		}
		download(c)

		for _, stalled := range []string{staticRequest("/game.wasm"), "POST /upload HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\n\r\n"} {
			began := time.Now()
			n.request(stalled)
			if err := <-failed; err == nil || time.Since(began) > httpIdleTimeout+time.Second {
				t.Errorf("stalled %q ended after %v: %v", stalled, time.Since(began), err)
			}
		}
	})
}

func TestDownloadsDoNotKeepPlayersOut(t *testing.T) {
	socketTest(t, func(t testing.TB) {
		const limit = 8
		started, release := make(chan struct{}, limit+1), make(chan struct{})
		n := start(t, func(c *Config) {
			c.Limits.HTTP, c.Limits.Static = 2, limit
			c.Static = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path != "/big" {
					http.NotFound(w, r)
					return
				}
				started <- struct{}{}
				<-release
			})
		})
		var downloads []*rawClient
		for range limit {
			downloads = append(downloads, n.request(staticRequest("/big")))
			<-started
		}
		if resp := n.request(staticRequest("/big")).response(); resp.StatusCode != http.StatusServiceUnavailable || resp.Header.Get("Retry-After") == "" {
			t.Errorf("beyond the limit: %s", resp.Status)
		}
		until(t, "the rejected connection is closed", func() bool { return n.counted() == 0 })
		n.greeted()
		if resp := n.request(staticRequest("/readyz")).response(); resp.StatusCode != http.StatusOK {
			t.Errorf("health check: %s", resp.Status)
		}
		close(release)
		for i, c := range downloads {
			if resp := c.response(); resp.Close != (i >= limit/2) {
				t.Errorf("connection %d is closed: %t", i, resp.Close)
			}
			must(t, c.nc.Close())
		}
		until(t, "no download is counted", func() bool {
			return n.sockets.Counts().Downloads == 0
		})
		if n.counted() < 0 {
			t.Errorf("%d connections are counted", n.counted())
		}
	})
}

func TestStaticConnectionsPerAddress(t *testing.T) {
	n := start(t, func(c *Config) {
		c.Proxies, c.ProxyProtocol = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, true
		c.Limits.AddressConnections = 2
		c.Static = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		})
	})
	status := func(from, request string) int {
		return n.request("PROXY TCP4 " + from + " 192.0.2.99 1 2\r\n" + request).response().StatusCode
	}
	for i := range 2 * 8 {
		if got := status("192.0.2.1", staticRequest("/big")); got != http.StatusOK {
			t.Fatalf("download %d: status %d", i, got)
		}
	}
	if got := status("192.0.2.1", staticRequest("/big")); got != http.StatusServiceUnavailable {
		t.Errorf("beyond the limit: status %d", got)
	}
	if got := status("192.0.2.1", handshakes.Good+"\r\n"); got != http.StatusSwitchingProtocols {
		t.Errorf("a player at that address: status %d", got)
	}
	if got := status("192.0.2.2", staticRequest("/big")); got != http.StatusOK {
		t.Errorf("another address: status %d", got)
	}
}

func TestStaticSeesTheClient(t *testing.T) {
	for _, c := range []struct {
		trusted       bool
		headers, want string
	}{
		{false, "X-Forwarded-For: 192.0.2.1\nX-Forwarded-Proto: https\n", "http 127.0.0.1:0"},
		{true, "X-Forwarded-For: 192.0.2.7, 192.0.2.1\nX-Forwarded-Proto: HTTPS\n", "https 192.0.2.1:0"},
		{true, "X-Forwarded-For: 2001:db8::1\nX-Forwarded-Proto: https, http\n", "http [2001:db8::1]:0"},
		{true, "X-Forwarded-For: 192.0.2.1\nForwarded: proto=https\n", "http 192.0.2.1:0"},
		{true, "Forwarded: for=192.0.2.1;proto=\"https\"\n", "https 192.0.2.1:0"},
	} {
		inBubble(t, func(t testing.TB) {
			n := start(t, func(cfg *Config) {
				if c.trusted {
					cfg.Proxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
				}
				cfg.Static = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					_, _ = fmt.Fprint(w, r.URL.Scheme, " ", r.RemoteAddr)
				})
			})
			request := "GET https://game.example/x HTTP/1.1\nHost: game.example\n" + c.headers + "\n"
			got, err := io.ReadAll(n.request(strings.ReplaceAll(request, "\n", "\r\n")).response().Body)
			if err != nil || string(got) != c.want {
				t.Errorf("%q: got %q, %v; want %q", c.headers, got, err, c.want)
			}
		})
	}
}
