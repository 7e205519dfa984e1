package routes_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

// These tests cover what a gateway does for pages and guests elsewhere, on the cluster of this package's tests.

func TestAllowedOriginsMayCallRoutes(t *testing.T) {
	simulate(t, func(c *cluster) {
		calls := 0
		c.startHost(handlers{
			"/scores": func(http.ResponseWriter, *http.Request) { calls++ },
			"GET /own": func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Access-Control-Allow-Origin", "*")
			},
		})
		const listed, asks = "https://html.portal.example", "Access-Control-Request-Method: PUT"
		for _, try := range []struct {
			line, origin, want string
			more               []string
		}{
			{"OPTIONS /scores", listed, "204 [" + listed + "] PUT limpet-guest", []string{asks, "Access-Control-Request-Headers: limpet-guest"}},
			{"PUT /scores", listed, "200 [" + listed + "]", nil},
			{"GET /main.js", listed, "200 [" + listed + "]", nil},
			{"GET /missing", listed, "404 [" + listed + "]", nil},
			{"GET /own", listed, "200 [*]", nil},
			{"GET /main.js", "", "200 []", nil},
			{"GET /main.js", "null", "200 []", nil},
			{"OPTIONS /own", "https://other.example", "405 []", []string{asks}},
		} {
			resp, err := c.send(player, try.line, nil, append(try.more, "Origin: "+try.origin)...)
			c.must(err)
			c.must(resp.Body.Close())
			h := resp.Header
			got := fmt.Sprintln(resp.StatusCode, h["Access-Control-Allow-Origin"], h.Get("Access-Control-Allow-Methods"), h.Get("Access-Control-Allow-Headers"))
			if strings.TrimSpace(got) != try.want || !strings.Contains(fmt.Sprint(h["Vary"]), "Origin") {
				c.Errorf("%s from %q: got %q, Vary %q; want %q", try.line, try.origin, got, h["Vary"], try.want)
			}
		}
		if calls != 1 {
			c.Errorf("the route ran %d times, want once", calls)
		}
	})
}

func TestGuestsMoveWithACode(t *testing.T) {
	simulate(t, func(c *cluster) {
		const token, wrong = "0123456789abcdef0123456789abcdef", "410 the code is wrong"
		const moved = `200 {"guest":"` + token + `"}`
		second := c.startGateway()
		create := func(at string) string {
			var created struct{ Code string }
			got := text(c.send(player, "POST "+at+"/limpet/guest/code", nil, "Limpet-Guest: "+token))
			if json.Unmarshal([]byte(strings.TrimPrefix(got, "200 ")), &created) != nil || len(created.Code) != len("K7QM-2X9D-4TWB") {
				c.Fatalf("created %q", got)
			}
			return created.Code
		}
		redeem := func(from, code, want string) {
			c.Helper()
			if got := text(c.send(from, "POST /limpet/guest/redeem", strings.NewReader(code))); !strings.HasPrefix(got, want) {
				c.Errorf("redeem %q: got %q, want %q", code, got, want)
			}
		}
		c.expect("POST /limpet/guest/code", "401")
		for _, at := range []string{"", "http://10.0.0.2:8080"} {
			replaced, code := create(at), create(at)
			redeem(player, replaced, wrong)
			redeem(player, strings.NewReplacer("-", " \u2013", "0", "o", "1", "l").Replace(strings.ToLower(code))+"\n", moved)
			redeem(player, code, wrong)
			code = create(at)
			time.Sleep(10 * time.Minute)
			redeem(player, code, wrong)
		}

		// What somebody else does at the player's address does not keep her from moving.
		for range 1001 {
			redeem(player, "", wrong)
			create("")
		}
		redeem(player, create(""), moved)

		time.Sleep(time.Minute)
		for range 1000 {
			redeem(player, create(""), moved)
		}
		if got := text(c.send(player, "POST /limpet/guest/code", nil, "Limpet-Guest: "+token)); !strings.HasPrefix(got, "429") {
			c.Errorf("beyond the address's limit on new codes: %q", got)
		}

		code := create("http://10.0.0.2:8080")
		second.Kill()
		redeem(player, code, "503")
	})
}
