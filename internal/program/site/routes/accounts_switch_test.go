package routes_test

import (
	"encoding/json"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/limpet-games/limpet/internal/ops/guest"
)

// device keeps one token, as the clients do.
type device struct {
	c           *cluster
	token, user string
}

func (c *cluster) newDevice() *device {
	d := &device{c: c, token: guest.NewSecret()}
	d.connect()
	return d
}

func (d *device) connect() {
	d.c.Helper()
	connected, room := d.c.play(d.token)
	d.token, d.user = connected.Guest(), connected.User()
	_ = room.Leave(d.c.Context()) // only to free the seat
	connected.Close()
}

// lose makes a request whose response does not reach the device, and returns that response.
func (d *device) lose(path string) string {
	return text(d.c.send(player, "POST "+path, nil, asGuest(d.token)))
}

// try makes a request, and connects with the token in its response.
func (d *device) try(path string) string {
	d.c.Helper()
	var out struct{ Guest string }
	got := d.lose(path)
	if json.Unmarshal([]byte(strings.TrimPrefix(got, "200 ")), &out) == nil && out.Guest != "" {
		d.token = out.Guest
	}
	d.connect()
	return got
}

// become repeats a request whose first response is lost. The device must then be a user.
func (d *device) become(user, path string) {
	d.c.Helper()
	d.lose(path)
	if got := d.try(path); !strings.HasPrefix(got, "200") || d.user != user {
		d.c.Fatalf("%s: %s; the device is %s, want %s", path, got, d.user, user)
	}
}

const (
	asBea       = "/as/portal/bea?switch"
	removeLogin = "/auth/remove-login?provider=portal"
	signOut     = "/auth/sign-out"
)

func TestALoginMovesToTheGuestThatWasSetAside(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.startAccounts(new(atomic.Bool))
		computer, phone := c.newDevice(), c.newDevice()
		old, young, ended := computer.user, phone.user, phone.token
		phone.become(young, asBea)
		computer.become(young, asBea)
		computer.become(old, signOut)
		computer.become(young, asBea)
		computer.become(young, removeLogin)
		c.expect("GET /who", "200 "+young+" false", asGuest(phone.token))
		c.expect("GET /who", nobody, asGuest(ended))
		phone.become(young, signOut)
		computer.become(old, signOut)
		computer.become(old, asBea)
		phone.become(old, asBea)

		computer.become(young, signOut+"?everywhere")
		phone.connect()
		computer.become(young, "/as/portal/other")
		c.expect("GET /who", "200 "+young+" true", asGuest(phone.token))
	})
}

func TestASecretEndsWhenItsSuccessorIsUsed(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.startAccounts(new(atomic.Bool))
		computer, ann := c.newDevice(), c.newDevice()
		bea := computer.user
		ann.become(ann.user, "/as/portal/ann")
		for _, path := range []string{asBea, "/as/portal/ann?switch"} {
			old := computer.token
			lost := computer.lose(path)
			c.newDevice().become(bea, asBea)
			c.expect("GET /who", "200 "+bea, asGuest(old))
			if got := computer.try(path); got != lost {
				t.Errorf("%s: first %s, then %s", path, lost, got)
			}
			c.expect("GET /who", nobody, asGuest(old))
		}
	})
}

func TestAnInventedPlayerCannotBeSetAside(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.startAccounts(new(atomic.Bool))
		ann, d := c.newDevice(), c.newDevice()
		d.token = guest.Secret(d.token) + "." + d.user + ".0-" + guest.NewSecret() + guest.KeyOf(ann.user) + ".x"
		d.connect()
		d.become(d.user, signOut)
	})
}

func TestNoOrderOfStepsLosesAPlayer(t *testing.T) {
	logins := []string{asBea, "/as/portal/ann?switch", "/as/club/bea?switch"}
	steps := append([]string{removeLogin, moveLogin, moveLogin, "/auth/remove-login?provider=club", signOut, signOut + "?everywhere"}, logins...)
	for seed := range uint64(4) {
		simulate(t, func(c *cluster) {
			c.startAccounts(new(atomic.Bool))
			r, devices, lost := rand.New(rand.NewPCG(seed, 0)), []*device{c.newDevice(), c.newDevice(), c.newDevice()}, map[string]bool{}
			for range 50 {
				d, path := devices[r.IntN(len(devices))], steps[r.IntN(len(steps))]
				d.connect()
				lost[d.user] = true
				if r.IntN(3) == 0 {
					d.lose(path)
				} else {
					d.try(path)
				}
			}
			for _, path := range logins {
				d := c.newDevice()
				d.try(path)
				delete(lost, d.user)
			}
			for _, d := range devices {
				d.connect()
				for range 1 + len(guest.Aside{}) {
					delete(lost, d.user)
					d.try(signOut)
				}
			}
			if len(lost) > 0 {
				t.Errorf("seed %d: neither a login nor a device leads to %v", seed, lost)
			}
		})
	}
}
