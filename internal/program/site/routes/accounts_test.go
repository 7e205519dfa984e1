package routes_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/guest"
	"github.com/limpet-games/limpet/internal/program/roomd"
	"github.com/limpet-games/limpet/internal/program/site/routes"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/accounts"
	"github.com/limpet-games/limpet/rooms/host"
	"github.com/limpet-games/limpet/wire"
)

func who(w http.ResponseWriter, r *http.Request) {
	say(w, host.CallerOf(r).User, accounts.SignedIn(host.CallerOf(r).Claims))
}

// startAccounts starts a host with accounts, whose store fails while down is set.
func (c *cluster) startAccounts(down *atomic.Bool) *node {
	discord := accounts.Discord("id", "secret")
	discord.URL = "http://127.0.0.1:1" // see fakeDiscord
	all := []routes.Route{
		{Pattern: "/auth/", Handler: accounts.New(accounts.Config{Providers: []accounts.Provider{discord}, Pages: []string{"https://a.portal.example/game/"}})},
		{Pattern: "/who", Handler: http.HandlerFunc(who)},
		{Pattern: "/ban/{user}", Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			order := fmt.Sprintf(`{"user": %q, "for": 60, "reason": "cheating"}`, r.PathValue("user"))
			say(w, text(host.Backend(r).Post("/api/v1/bans", "", strings.NewReader(order))))
		})},
		{Pattern: "/as/{provider}/{subject}", Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			accounts.SignIn(w, r, accounts.Login{Provider: r.PathValue("provider"), Subject: r.PathValue("subject")})
		})},
	}
	store := c.store.Connect(func(_ context.Context, _ string, do func()) error {
		if down.Load() {
			return errors.New("the store is down")
		}
		time.Sleep(time.Millisecond) // so that requests overlap
		do()
		return nil
	})
	kinds := append(accounts.Kinds(), rooms.Kind{Name: "counter", New: func() rooms.Handler { return &counter{} }, Routes: counterRoutes, Durability: rooms.None()})
	return c.start(func(_ string, flags []string, n network) (*daemon.Embedded, error) {
		return roomd.Embed(append(flags, "--shared-memory", ""), n, store, zerolog.Nop(), all, kinds...)
	})
}

func asGuest(token string) string { return "Limpet-Guest: " + token }

// exchange posts to a route that must respond with a new guest token.
func (c *cluster) exchange(token, path, body string) string {
	c.Helper()
	var out struct{ Guest string }
	got := text(c.send(player, "POST "+path, strings.NewReader(body), asGuest(token)))
	if json.Unmarshal([]byte(strings.TrimPrefix(got, "200 ")), &out) != nil || out.Guest == "" {
		c.Fatalf("%s: %s", path, got)
	}
	return out.Guest
}

// play connects with a guest token, and joins a room.
func (c *cluster) play(token string) (*client.Client, *client.Room) {
	c.Helper()
	ctx, cancel := context.WithTimeout(c.Context(), time.Second)
	defer cancel()
	p := c.net.Process(player)
	device, err := client.Dial(ctx, client.Config{URLs: []string{"ws://10.0.0.1:8080"}, Guest: token, OnEvent: func(*client.Room, client.Event) {},
		NetDial: func(ctx context.Context, _, addr string) (net.Conn, error) { return p.Dial(ctx, addr) }})
	c.must(err)
	c.Cleanup(func() { device.Close() })
	room, err := device.Join(ctx, wire.ModeJoinOrCreate, "counter", "a", nil)
	c.must(err)
	return device, room
}

const nobody = "200  false"

func TestSigningInAndOutEndsTokens(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.startAccounts(new(atomic.Bool))
		copied, copiedRoom := c.play(client.NewGuest)
		secret, ann := copied.Guest(), copied.User()
		c.expect("POST /auth/sign-out", `200 {"guest":""}`, asGuest(secret))
		c.expect("GET /who", nobody, asGuest(guest.NewSecret()+"."+ann+".9999999999999.forged"))

		laptop, laptopRoom := c.play(c.exchange(secret, "/as/portal/ann", ""))
		c.expect("GET /who", "200 "+ann+" true", asGuest(laptop.Guest()))
		for _, token := range []string{secret, guest.Secret(secret), guest.NewSecret() + laptop.Guest()[32:]} {
			c.expect("GET /who", nobody, asGuest(token))
			c.expect("POST /as/other/mallory", "401", asGuest(token))
		}
		c.expect("POST /limpet/guest/code", "401", asGuest(laptop.Guest()))
		c.expect("POST /as/portal/ann", `200 {"guest":""}`, asGuest(laptop.Guest()))
		c.expect("POST /as/portal/bob", "422 You are signed in with another login", asGuest(laptop.Guest()))
		c.expect("GET /who", "200 "+ann+" true", asGuest(laptop.Guest()+"-of-a-retired-key"))

		other := guest.NewSecret()
		c.expect("POST /as/portal/ann", `200 {"guest":"","switch":"portal"}`, asGuest(other))
		phone, phoneRoom := c.play(c.exchange(other, "/as/portal/ann?switch", ""))
		c.exchange(phone.Guest(), "/auth/sign-out", "")
		time.Sleep(5 * time.Second)
		for device, room := range map[*client.Client]*client.Room{copied: copiedRoom, phone: phoneRoom, laptop: laptopRoom} {
			if stays := device == laptop; stays != (device.User() == ann) || stays != (room.Status().Over == nil) {
				t.Errorf("a device that stays (%v) is %s, and its membership has ended with %v", stays, device.User(), room.Status().Over)
			}
		}

		session := laptop.Guest()
		c.exchange(c.exchange(other, "/as/portal/ann?switch", ""), "/auth/sign-out?everywhere", "")
		c.startGateway()
		c.expect("GET /who", nobody, asGuest(session))
		c.expect("GET http://10.0.0.3:8080/who", nobody, asGuest(session))
	})
}

func TestAGuestDoesNotSwitchToABannedUser(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.startAccounts(new(atomic.Bool))
		ann, _ := c.play(c.exchange(guest.NewSecret(), "/as/portal/ann", ""))
		c.expect("POST /ban/"+ann.User(), "200 20")
		other := guest.NewSecret()
		for _, path := range []string{"/as/portal/ann", "/as/portal/ann?switch"} {
			if got := text(c.send(player, "POST "+path, nil, asGuest(other))); !strings.HasPrefix(got, "403") || !strings.Contains(got, "cheating") {
				t.Errorf("%s: %s", path, got)
			}
		}
		time.Sleep(2 * time.Minute)
		c.exchange(other, "/as/portal/ann?switch", "")
	})
}

func TestReconnectsNeedNeitherTheStoreNorAccounts(t *testing.T) {
	simulate(t, func(c *cluster) {
		var down atomic.Bool
		withAccounts := c.startAccounts(&down)
		bob, _ := c.play(client.NewGuest)
		secret := guest.NewSecret()
		ann, _ := c.play(c.exchange(secret, "/as/portal/ann", ""))
		c.exchange(guest.NewSecret(), "/as/portal/cat", "")
		reconnect := func() {
			for _, device := range []*client.Client{ann, bob} {
				if again, _ := c.play(device.Guest()); again.User() != device.User() {
					t.Errorf("%s has become %s", device.User(), again.User())
				}
			}
			c.expect("GET /who", "503", asGuest(secret))
		}
		time.Sleep(time.Minute) // the accounts unload
		down.Store(true)
		time.Sleep(5 * time.Second)
		reconnect()

		down.Store(false)
		c.startHost(handlers{"/who": who}) // a rollback
		withAccounts.stop()
		time.Sleep(time.Minute)
		reconnect()
	})
}

// fakeDiscord takes any code. It is a transport, because a socket would stop virtual time.
type fakeDiscord struct{ down *atomic.Bool }

func (d fakeDiscord) RoundTrip(*http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	if d.down.Load() {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	say(w, `{"access_token": "a", "id": "7", "username": "ann"}`)
	return w.Result(), nil
}

func TestASignInStaysInItsBrowser(t *testing.T) {
	defer func(was http.RoundTripper) { http.DefaultTransport = was }(http.DefaultTransport)
	var down atomic.Bool
	http.DefaultTransport = fakeDiscord{&down}
	t.Setenv(flags.DevNodeVariable, "1")
	simulate(t, func(c *cluster) {
		c.startAccounts(new(atomic.Bool))
		c.expect("GET /auth/pretend", "404")
		const base = "https://10.0.0.1:8080/prefix/" // as a browser behind a proxy sees it
		secret := guest.NewSecret()
		start := func(base, page string) (*http.Response, error) {
			return c.send(player, "POST /auth/start", strings.NewReader(fmt.Sprintf(`{"provider":"discord","base":%q,"page":%q}`, base, page)), asGuest(secret))
		}
		for _, bad := range [][2]string{
			{base, "https://evil.example/"}, {base, "https://a.portal.example/other/"}, {base, "//evil.example"}, {base, "http://localhost/"},
			{base, "https://10.0.0.1:8080@evil.example/"}, {"https://evil.example/", "https://evil.example/"},
		} {
			if got := text(start(bad[0], bad[1])); !strings.HasPrefix(got, "400") {
				t.Errorf("%v: %s", bad, got)
			}
		}
		resp, err := start(base, base+"?a#b")
		var started struct{ URL string }
		c.must(json.Unmarshal([]byte(strings.TrimPrefix(text(resp, err), "200 ")), &started))
		to, err := url.Parse(started.URL)
		c.must(err)
		set := resp.Cookies()[0]
		if !set.Secure || set.Path != "/prefix/auth/" || to.Query().Get("redirect_uri") != base+"auth/callback/discord" {
			t.Errorf("cookie %s, URL %s", set, to)
		}
		query, cookie := "?code=c&state="+to.Query().Get("state"), "Cookie: "+set.Name+"=1"
		c.expect("GET /auth/callback/discord"+query, "410")
		c.expect("GET /auth/callback/other"+query, "410", cookie)
		down.Store(true)
		resp, err = c.send(player, "GET /auth/callback/discord"+query, nil, cookie)
		if got := text(resp, err); !strings.HasPrefix(got, "503") || len(resp.Cookies()) > 0 {
			t.Errorf("a reload cannot try again: %s, %v", got, resp.Cookies())
		}
		down.Store(false)
		resp, err = c.send(player, "GET /auth/callback/discord"+query, nil, cookie)
		if got := text(resp, err); !strings.HasPrefix(got, "303") {
			t.Fatal(got)
		}
		proof := fmt.Sprintf(`{"proof":%q}`, strings.TrimSuffix(strings.TrimPrefix(resp.Header.Get("Location"), base+"?a#limpet-sign-in="), "&b"))
		refused := func(token string) {
			if got := text(c.send(player, "POST /auth/finish?switch", strings.NewReader(proof), asGuest(token))); !strings.Contains(got, "already used") {
				t.Errorf("finish: %s", got)
			}
		}
		refused(guest.NewSecret())
		c.exchange(guest.NewSecret(), "/as/discord/7", "")
		session := c.exchange(secret, "/auth/finish?switch", proof)
		if again := c.exchange(secret, "/auth/finish?switch", proof); again != session {
			t.Errorf("one proof has opened the sessions %s and %s", session, again)
		}
		c.play(session)
		refused(secret)
		time.Sleep(16 * time.Minute)
		c.expect("GET /auth/callback/discord"+query, "410", cookie)
	})
}

func TestEachOriginHasItsOwnCookie(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.startHost(handlers{"/who": who}) // without accounts
		const line, own = "POST /auth/cookie?base=https://play.example/", "Origin: https://play.example"
		secret := guest.NewSecret()
		resp, err := c.send(player, line, nil, own, asGuest(secret))
		if got := text(resp, err); len(resp.Cookies()) != 1 || !strings.HasPrefix(resp.Cookies()[0].Name, "__Host-") {
			t.Fatal(got, resp.Header)
		}
		cookie := "Cookie: " + resp.Cookies()[0].Name + "=" + secret
		c.expect(line, `200 {"guest":"`+secret, own, cookie)
		c.expect(line, `200 {"guest":""}`, "Origin: https://a.portal.example", cookie)
		c.expect(line, `200 {"guest":""}`, "Origin: null", cookie)
		c.expect("GET /who", nobody, own, cookie)

		for _, embedded := range [][2]string{{"&framed", "Sec-Fetch-Site: same-origin"}, {"", "Sec-Fetch-Site: cross-site"}} {
			resp, err := c.send(player, line+embedded[0], nil, own, embedded[1], asGuest(secret))
			if got := text(resp, err); len(resp.Cookies()) != 1 || !resp.Cookies()[0].Partitioned || resp.Cookies()[0].SameSite != http.SameSiteNoneMode {
				t.Fatal(got, resp.Header)
			}
			c.expect(line+embedded[0], `200 {"guest":"`+secret, own, embedded[1], "Cookie: "+resp.Cookies()[0].Name+"="+secret)
		}
	})
}

func TestGuestSignsOutInEveryGame(t *testing.T) {
	for _, hasAccounts := range []bool{false, true} {
		simulate(t, func(c *cluster) {
			secret := guest.NewSecret()
			if hasAccounts {
				c.startAccounts(new(atomic.Bool))
				c.expect("POST /auth/sign-out", `200 {"guest":""}`, asGuest(secret))
			} else {
				c.startHost(handlers{"/who": who})
			}
			if next := c.exchange(secret, "/auth/sign-out?end-guest", ""); guest.Secret(next) == "" || guest.Secret(next) == secret {
				t.Errorf("the guest %s continues as %q", secret, next)
			}
		})
	}
}

func TestRacingGuestsGetOneUser(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.startAccounts(new(atomic.Bool))
		var guests atomic.Int32
		var wg sync.WaitGroup
		for range 8 {
			secret := guest.NewSecret()
			wg.Go(func() {
				if strings.Contains(text(c.send(player, "POST /as/portal/ann", nil, asGuest(secret))), `"switch"`) {
					guests.Add(1)
					c.expect("POST /as/portal/"+secret, "200", asGuest(secret)) // she is still free to take another login
				}
			})
		}
		wg.Wait()
		if guests.Load() != 7 {
			t.Errorf("%d of 8 guests were asked to switch, want 7", guests.Load())
		}
	})
}
