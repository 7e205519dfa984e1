package gateway

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/ops/guest"
	"github.com/limpet-games/limpet/internal/ops/ticket"
	"github.com/limpet-games/limpet/wire"
)

// withGuests admits guests, and trusts the test's own address as a proxy.
func withGuests(c *Config) {
	c.Guests = true
	c.Proxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("10.0.0.0/8")}
}

const home, school = "198.51.100.7", "203.0.113.9"

// helloFrom sends a hello through a proxy, for a client at an address.
func (n *node) helloFrom(address string, f wire.Hello) *player {
	n.t.Helper()
	ws, _, err := n.dialer().Dial(n.url, http.Header{"X-Forwarded-For": {address}})
	must(n.t, err)
	n.t.Cleanup(func() { _ = ws.Close() })
	p := &player{n.t, ws}
	f.Minor = wire.Minor
	p.send(f)
	return p
}

func (p *player) nextWelcome() wire.Welcome {
	p.t.Helper()
	f, err := wire.DecodeWelcome(p.next(wire.TypeWelcome))
	must(p.t, err)
	return f
}

func (p *player) closedWith(want wire.Code) {
	p.t.Helper()
	if code := p.closed(); code != int(want) {
		p.t.Errorf("closed with %d, want %s", code, want)
	}
}

func TestGuestKeepsItsIDAtAnyGateway(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		n := start(t, withGuests)
		first := n.helloFrom(home, wire.Hello{Guest: "new"}).nextWelcome()
		if !guest.Reserved(first.User) || strings.Contains(first.User, guest.Secret(first.Guest)) {
			t.Fatalf("welcome: %+v", first)
		}
		otherKey := func(c *Config) { c.Keys = [][]byte{[]byte("the secret after a rotation")} }
		noKey := func(c *Config) { c.Keys = nil }
		for _, at := range []*node{n, start(t, withGuests), start(t, withGuests, otherKey), start(t, withGuests, noKey)} {
			if again := at.helloFrom(school, wire.Hello{Guest: first.Guest}).nextWelcome(); again.User != first.User {
				t.Errorf("returned as %q, was %q", again.User, first.User)
			}
		}
		other := start(t, withGuests, func(c *Config) { c.Name = "gw#2" })
		if a := netip.MustParseAddr(home); n.addressHash(a) != other.addressHash(a) {
			t.Error("an address has another hash at another gateway")
		}
		_, signature, _ := strings.Cut(first.Guest, ".")
		for _, forged := range []string{"new", first.User, first.User + "." + signature, guest.NewSecret() + "." + signature, first.Guest[1:]} {
			if got := n.helloFrom(school, wire.Hello{Guest: forged}).nextWelcome(); got.User == first.User || !guest.Reserved(got.User) {
				t.Errorf("%q is the user %q", forged, got.User)
			}
		}
	})
}

func TestGuestsAndTokens(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		secret := guest.NewSecret()
		id := guest.ID(secret)
		only, both, none := start(t, withGuests), start(t, withGuests, named), start(t, named)
		only.helloFrom(home, wire.Hello{Token: []byte("ann"), Guest: secret}).closedWith(wire.CloseUnauthorized)
		none.helloFrom(home, wire.Hello{Guest: secret}).closedWith(wire.CloseUnauthorized)
		for _, n := range []*node{both, none} {
			n.helloFrom(home, wire.Hello{Token: []byte(id)}).closedWith(wire.CloseUnauthorized)
			n.helloFrom(home, wire.Hello{Token: []byte(n.addressHash(netip.MustParseAddr(school)))}).closedWith(wire.CloseUnauthorized)
			n.helloFrom(home, wire.Hello{Token: []byte("guest~7")}).nextWelcome()
		}
		h := startHost(t, "h#1")
		both.dir.put(h.at(room, 10))
		for token, user := range map[string]string{"": id, "ann": "ann"} {
			p := both.helloFrom(home, wire.Hello{Token: []byte(token), Guest: secret})
			welcome := p.nextWelcome()
			_, a := p.join(h, 10)
			own, address, proved := peer.CutClient(a.Claims)
			if welcome.User != user || a.User != user || proved != id || !guest.IsAddress(address) || own != nil {
				t.Errorf("with token %q: welcome %+v, and the room gets %q with %s", token, welcome, a.User, a.Claims)
			}
			if token != "" && welcome.Guest != "" {
				t.Error("a signed-in player got a signature that no limit has counted")
			}
		}
	})
}

func TestTemporaryGuestResumesAfterAReload(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		n, h := start(t, withGuests), startHost(t, "h#1")
		n.dir.put(h.at(room, 10))
		p := n.connect()
		joined, a := p.join(h, 10)
		if again := n.helloFrom(home, wire.Hello{Instance: wire.Instance{1}}).nextWelcome(); !guest.Reserved(a.User) || again.User != a.User {
			t.Errorf("joined as %q, reconnected as %q", a.User, again.User)
		}
		lasting := n.helloFrom(home, wire.Hello{Guest: "new"})
		lasting.nextWelcome()
		own, _ := lasting.join(h, 10)
		reloaded := n.helloFrom(home, wire.Hello{Instance: wire.Instance{2}})
		reloaded.nextWelcome()
		reloaded.send(wire.Resume{Ref: 1, Token: own.Token, Data: []byte("hi")})
		reloaded.nextError(wire.CodeUnauthorized)
		reloaded.send(wire.Resume{Ref: 2, Token: joined.Token, Data: []byte("hi")})
		if back := h.nextAttach(); back.Member != a.Member {
			t.Errorf("resumed member %d, want %d", back.Member, a.Member)
		}
	})
}

func TestNewGuestsAreLimitedByAddress(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		two := limits(func(l *Limits) { l.AddressGuests = 2 })
		known := start(t, withGuests).helloFrom(home, wire.Hello{Guest: "new"}).nextWelcome().Guest
		n := start(t, withGuests, two)
		n.helloFrom(school, wire.Hello{Guest: "new"}).nextWelcome()
		for range 3 { // reconnects count once
			n.helloFrom(school, wire.Hello{Instance: wire.Instance{1}}).nextWelcome()
		}
		for _, token := range []string{"", "new", guest.NewSecret(), known + "a"} {
			p := n.helloFrom(school, wire.Hello{Instance: wire.Instance{2}, Guest: token})
			e := p.nextError(wire.CodeRateLimited)
			if wait := time.Duration(e.RetryMS) * time.Millisecond; wait < 20*time.Minute || wait > 30*time.Minute || !strings.Contains(e.Text, "too many new guests") {
				t.Errorf("guest %q: %+v", token, e)
			}
			p.closedWith(wire.CloseNotYet)
		}
		n.helloFrom(home, wire.Hello{Guest: "new"}).nextWelcome()
		next := []byte("the secret after a rotation")
		must(t, n.SetTokenKeys([][]byte{next, sharedKey}))
		renewed := n.helloFrom(school, wire.Hello{Guest: known}).nextWelcome().Guest
		must(t, n.SetTokenKeys([][]byte{next}))
		n.helloFrom(school, wire.Hello{Guest: renewed}).nextWelcome()
		n.helloFrom(school, wire.Hello{Guest: known}).nextError(wire.CodeRateLimited)
	})
}

func TestAddressesAreBanned(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		var bans sync.Map
		banned := func(name string) *wire.Error {
			if _, ok := bans.Load(name); ok {
				return wire.Refuse(wire.CloseBanned, "banned")
			}
			return nil
		}
		n := start(t, withGuests, named, func(c *Config) { c.Banned = banned })
		troll, other := n.helloFrom("2001:db8:0:1::1", wire.Hello{Guest: "new"}), n.helloFrom("2001:db8:0:2::1", wire.Hello{Guest: "new"})
		user := troll.nextWelcome().User
		other.nextWelcome()
		hash := n.Clients(func(name string) bool { return name == user }, 9)[0].AddressHash
		if there := n.Clients(func(name string) bool { return name == hash }, 9); len(there) != 1 || there[0].User != user {
			t.Errorf("at %s: %+v", hash, there)
		}
		bans.Store(hash, true)
		n.Disconnect(banned)
		troll.nextError(wire.CloseBanned)
		other.nothingMore()
		must(t, n.SetTokenKeys([][]byte{[]byte("the secret after a rotation"), sharedKey}))
		for _, f := range []wire.Hello{{Guest: "new"}, {Token: []byte("ann")}, {}} {
			n.helloFrom("2001:db8:0:1::2", f).nextError(wire.CloseBanned)
		}
		proxy := n.helloFrom("", wire.Hello{Token: []byte("proxy")})
		proxy.nextWelcome()
		if c := n.Clients(func(name string) bool { return name == "proxy" }, 9)[0]; c.AddressHash != "" {
			t.Errorf("a proxy that names no client can be banned: %+v", c)
		}
	})
}

func TestClaimsWithoutRoomForTheAddress(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		n := start(t, withGuests, func(c *Config) {
			c.Authenticate = func(context.Context, []byte) (Identity, error) {
				return Identity{User: "ann", Claims: []byte(`{"a":"` + strings.Repeat("a", peer.MaxClaims-8) + `"}`)}, nil
			}
		})
		n.helloFrom(home, wire.Hello{Token: []byte("ann")}).closedWith(wire.CloseUnauthorized) // a host would drop the link
	})
}

func TestIdentify(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		n := start(t, withGuests, limits(func(l *Limits) { l.AddressGuests = 1 }), func(c *Config) {
			c.Banned = func(name string) *wire.Error {
				return map[string]*wire.Error{"troll": wire.Refuse(wire.CloseBanned, "banned")}[name]
			}
		})
		login := func(user string, life time.Duration) string {
			token, err := ticket.SignLogin("test", [][]byte{sharedKey}, user, time.Now().Add(life), nil)
			must(t, err)
			return token
		}
		secret := guest.NewSecret()
		id := guest.ID(secret)
		for _, c := range []struct {
			token, guest string
			user, proved string
			code         wire.Code
		}{
			{},
			{guest: "new"},
			{guest: secret, user: id, proved: id},
			{guest: secret, user: id, proved: id},
			{guest: guest.NewSecret(), code: wire.CodeRateLimited},
			{token: login("ann", time.Hour), guest: secret, user: "ann", proved: id},
			{token: login("ann", -time.Second), guest: secret, code: wire.CloseUnauthorized},
			{token: login("troll", time.Hour), code: wire.CloseBanned},
			{token: "forged", code: wire.CloseUnauthorized},
		} {
			r := httptest.NewRequest(http.MethodGet, "/", nil)
			r.Header.Set("Authorization", "bearer "+c.token)
			r.Header.Set("Limpet-Guest", c.guest)
			got, e := n.Identify(r)
			if e == nil {
				e = &wire.Error{}
			}
			if got.User != c.user || got.Guest != c.proved || e.Code != c.code || !guest.IsAddress(got.Address) {
				t.Errorf("%+v: %+v, %v", c, got, e)
			}
		}
		if got := n.helloFrom(home, wire.Hello{Token: []byte(login("ann", time.Hour))}).nextWelcome(); got.User != "ann" {
			t.Errorf("with a login token: %+v", got)
		}
		n.helloFrom(home, wire.Hello{Token: []byte(login("ann", -time.Second))}).closedWith(wire.CloseUnauthorized)
		if _, err := ticket.SignLogin("test", [][]byte{sharedKey}, id, time.Now(), nil); err == nil {
			t.Error("a login token names a guest")
		}
	})
}
