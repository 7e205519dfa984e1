package sim

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/ops/guest"
)

// loginMove is a player who signs in on her new phone first, and then moves the login to her computer's guest. Half of
// her responses are lost. Each device must always be the user that it was, or the one that it has asked to become.
type loginMove struct {
	w       *signIns
	r       random
	subject string
}

// moveDevice is what a client knows.
type moveDevice struct{ token, user string }

func (m *loginMove) run() {
	began, err := time.Now(), m.play()
	m.w.s.awaitRollbacks()
	if err != nil && m.w.s.rollbacks.noneSince(began) {
		m.w.s.failf(m.subject, "%v", err)
	}
}

func (m *loginMove) play() error {
	old, young := guest.NewToken(), guest.NewToken()
	computer, phone := &moveDevice{old.Secret, old.User}, &moveDevice{young.Secret, young.User}
	signIn := "/as/red/" + m.subject + "?switch"
	type step struct {
		device     *moveDevice
		path, want string
	}
	move := pick(m.r, [][]step{
		{{computer, "/auth/move-login?provider=red", old.User}},
		{{computer, "/auth/remove-login?provider=red", young.User}, {computer, signOutPath, old.User}, {computer, signIn, old.User}},
	})
	before := []step{{phone, signIn, young.User}, {computer, signIn, young.User}}
	after := []step{{phone, signIn, old.User}, {phone, signOutPath, young.User}}
	for i, step := range slices.Concat(before, move, after) {
		if err := m.step(step.device, step.path, step.want); err != nil {
			return fmt.Errorf("step %d, %s: %w", i+1, step.path, err)
		}
	}
	m.w.s.count("moved logins", 1)
	return nil
}

const signOutPath = "/auth/sign-out"

func (m *loginMove) step(d *moveDevice, path, want string) error {
	if pick(m.r, []bool{true, false}) {
		m.w.post(m.r, d.token, path)
		m.w.s.count("lost responses of sign-ins", 1)
		if path != signOutPath { // which is meant to end the token
			if err := m.check(d); err != nil {
				return fmt.Errorf("after a lost response: %w", err)
			}
		}
	}
	res := m.insist(d.token, path)
	if !res.ok() {
		return fmt.Errorf("the response is %s", res)
	}
	d.token, d.user = m.w.renew(cmp.Or(tokenIn(res), d.token)), want
	return m.check(d)
}

func (m *loginMove) check(d *moveDevice) error {
	if res := m.insist(d.token, "/who"); !res.ok() || res.body != d.user {
		return fmt.Errorf("%s is cut off: her device's token is that of %s", d.user, res)
	}
	return nil
}

// insist also outlasts a refusal that an earlier attempt causes while a fault delays it.
func (m *loginMove) insist(token, path string) response {
	if res := m.w.insist(m.r, token, path); res.ok() || res.status == http.StatusUnauthorized {
		return res
	}
	m.w.s.awaitCalm()
	return m.w.insist(m.r, token, path)
}
