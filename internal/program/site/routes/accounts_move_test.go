package routes_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/ops/guest"
)

const moveLogin = "/auth/move-login?provider=portal"

// switched returns a phone that has signed in first, and a computer that has set its guest old aside for the phone's user.
func (c *cluster) switched() (phone, computer *device, old guest.Token) {
	c.Helper()
	c.startAccounts(new(atomic.Bool))
	phone, computer = c.newDevice(), c.newDevice()
	old = guest.NewKeys(nil).Parse(computer.token)
	phone.become(phone.user, asBea)
	computer.become(phone.user, asBea)
	return phone, computer, old
}

// offers fails the test unless the device's page should offer n players that are set aside.
func (d *device) offers(n string) {
	d.c.Helper()
	if got := d.lose("/auth/account"); !strings.Contains(got, `"setAside":`+n) {
		d.c.Errorf("want %s set aside: %s", n, got)
	}
}

func TestALoginMovesInOneStep(t *testing.T) {
	simulate(t, func(c *cluster) {
		phone, computer, old := c.switched()
		young := phone.user
		computer.offers("1")
		computer.become(old.User, moveLogin)
		computer.offers("0")
		c.expect("GET /who", "200 "+old.User+" true", asGuest(computer.token))
		c.expect("GET /who", "200 "+young+" false", asGuest(phone.token))
		c.expect("GET /who", nobody, asGuest(old.Secret))
		c.newDevice().become(old.User, asBea)

		computer.become(young, moveLogin) // and back
		c.newDevice().become(young, asBea)
		computer.become(old.User, signOut)
	})
}

func TestAPlayerWhoseLoginHasMovedIsNamedButNotOffered(t *testing.T) {
	simulate(t, func(c *cluster) {
		phone, computer, old := c.switched()
		young := phone.user
		computer.become(old.User, moveLogin)
		phone.become(old.User, asBea)
		phone.offers("0")
		if got := phone.lose("/auth/account"); !strings.Contains(got, `"otherPlayer":"`+young) {
			c.Errorf("the phone's other player is not named: %s", got)
		}
	})
}

func TestARefusedMoveChangesNothing(t *testing.T) {
	simulate(t, func(c *cluster) {
		phone, computer, old := c.switched()
		ann := c.newDevice()
		ann.become(ann.user, "/as/club/ann")
		c.expect("POST "+moveLogin, "422 This device has no other player", asGuest(phone.token))
		c.expect("POST /auth/move-login?provider=club", "422 This player has no login", asGuest(computer.token))
		invented := guest.Secret(phone.token) + "." + phone.user + ".0-" + guest.NewSecret() + guest.KeyOf(ann.user) + ".x"
		for _, path := range []string{moveLogin, "/auth/move-login?provider=club"} {
			c.expect("POST "+path, "422 This device has no other player", asGuest(invented))
		}
		c.expect("POST /ban/"+old.User, "200 20")
		c.expect("POST "+moveLogin, "403", asGuest(computer.token))

		computer.become(phone.user, "/auth/account")
		c.newDevice().become(phone.user, asBea)
	})
}

func TestAGuestWhoHasNotPlayedIsNotOffered(t *testing.T) {
	simulate(t, func(c *cluster) {
		phone, computer, old := c.switched()
		tablet := c.newDevice()
		tablet.become(phone.user, asBea+"&unplayed")
		tablet.offers("0")

		computer.become(phone.user, "/auth/dismiss")
		computer.offers("0")
		computer.become(old.User, signOut)
		computer.become(phone.user, asBea)
		computer.offers("1")
	})
}

func TestSigningOutEverywhereNeedsNoLogin(t *testing.T) {
	simulate(t, func(c *cluster) {
		home, library, _ := c.switched()
		bea := home.user
		home.become(bea, removeLogin)
		home.become(bea, signOut+"?everywhere")
		c.expect("GET /who", nobody, asGuest(library.token))
		c.expect("POST "+signOut+"?everywhere", "401", asGuest(library.token))
		c.expect("POST /as/club/stranger", "401", asGuest(library.token))
		home.become(bea, "/as/club/bea")
	})
}

func TestABanLeavesTheDeviceToOthers(t *testing.T) {
	simulate(t, func(c *cluster) {
		phone, computer, old := c.switched()
		banned, guestOnly := phone.user, c.newDevice()
		for _, user := range []string{banned, guestOnly.user} {
			c.expect("POST /ban/"+user, "200 20")
		}
		time.Sleep(5 * time.Second)
		for _, line := range []string{"GET /who", "POST " + moveLogin, "POST " + removeLogin} {
			c.expect(line, "403", asGuest(computer.token))
		}
		computer.offers("1")
		computer.become(old.User, signOut)
		c.expect("POST "+asBea, "403", asGuest(computer.token))
		c.expect("POST "+signOut, `200 {"guest":""}`, asGuest(guestOnly.token))
	})
}

func TestOnlyAccountsGetTheRequestsOfABannedUser(t *testing.T) {
	simulate(t, func(c *cluster) {
		withAccounts := c.startAccounts(new(atomic.Bool))
		d := c.newDevice()
		c.expect("POST /ban/"+d.user, "200 20")
		c.startHost(handlers{"/auth/": who})
		withAccounts.stop()
		time.Sleep(10 * time.Second)
		c.expect("POST "+signOut, "403", asGuest(d.token))
	})
}
