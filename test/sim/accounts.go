package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/base/clientversion"
	"github.com/limpet-games/limpet/internal/ops/guest"
	"github.com/limpet-games/limpet/internal/ops/signin"
	"github.com/limpet-games/limpet/internal/program/site/routes"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/accounts"
	"github.com/limpet-games/limpet/rooms/host"
	"github.com/limpet-games/limpet/wire"
)

// signIns lets guests race for the same logins, while one of them may be deleted. Requests that fail are not repeated,
// so that faults leave sign-ins half done. Beside them, players move their logins; see loginMove.
type signIns struct {
	s      *simulation
	device *player // not from newPlayer: a request cannot survive a fault of its own connection
}

// signInRace is one round. Each guest tries the round's login at each provider.
type signInRace struct {
	subject  string
	guests   [3]guest.Token
	sessions [3][2]string // the tokens that the guests have received, by provider
	deleted  string       // a user
	ended    string       // a session whose sign-out was confirmed
	leaving  string       // a session that has tried to sign out, and so may have been used
	isJudged bool
}

var raceProviders = [2]string{"red", "blue"}

func newSignIns(s *simulation, _ random) workload { return &signIns{s: s} }

func (*signIns) kinds(*process) []rooms.Kind { return accounts.Kinds() }

func signInRoutes() []routes.Route {
	return []routes.Route{
		{Pattern: "/auth/", Handler: accounts.New(accounts.Config{})},
		{Pattern: "POST /as/{provider}/{subject}", Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			accounts.SignIn(w, r, accounts.Login{Provider: r.PathValue("provider"), Subject: r.PathValue("subject")})
		})},
		{Pattern: "POST /who", Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.WriteString(w, host.CallerOf(r).User) // the caller may be gone
		})},
	}
}

func (w *signIns) run(ctx context.Context, r random) {
	w.device = &player{Process: w.s.net.Process("10.1.209.1"), s: w.s, name: "signer"}
	var races []*signInRace
	var wg sync.WaitGroup
	for r.pause(ctx, 4*time.Second, 14*time.Second) {
		race, r, deletes := &signInRace{subject: fmt.Sprint("racer", len(races))}, r.fork(), len(races)%3 == 1
		races = append(races, race)
		if len(races)%3 == 1 {
			move := &loginMove{w: w, r: r.fork(), subject: fmt.Sprint("mover", len(races))}
			wg.Go(move.run)
		}
		wg.Go(func() { w.race(r, race, deletes) })
	}
	wg.Wait()
	w.s.awaitCalm()
	time.Sleep(time.Minute) // for the deletions
	for _, race := range races {
		if race.isJudged {
			w.judge(r, race)
		}
	}
}

func (w *signIns) race(r random, race *signInRace, deletes bool) {
	began := time.Now()
	// Lookups of a missing room take turns, so the first guest mostly wins unopposed. With an empty room, all claim it.
	room := wire.RoomID(signin.LoginRoom(raceProviders[0], race.subject))
	w.s.call(r, http.MethodPost, "/api/v1/rooms", "", fmt.Sprintf(`{"kind":%q,"name":%q}`, room.Kind(), room.Name()))
	var wg sync.WaitGroup
	for i := range race.guests {
		race.guests[i] = guest.NewToken()
		for p, provider := range raceProviders {
			r := r.fork()
			wg.Go(func() {
				time.Sleep(pick(r, []time.Duration{0, 0, r.between(0, 5*time.Millisecond)}))
				race.sessions[i][p] = tokenIn(w.post(r, race.guests[i].Secret, race.path(provider)))
			})
		}
	}
	if deletes {
		time.Sleep(r.between(0, pick(r, []time.Duration{20 * time.Millisecond, time.Second})))
		race.deleted = race.guests[0].User
		if res := w.s.retry(r, http.MethodDelete, "/api/v1/users/"+race.deleted, "", ""); !res.ok() {
			w.s.failf(race.deleted, "the deletion was answered %s", res)
		}
	}
	wg.Wait()
	if race.sessions == [3][2]string{} && !deletes && w.s.delayFaults.noneSince(began) {
		w.s.failf(race.subject, "nobody has signed in, without a fault")
	}
	if token := race.sessions[1][0]; token != "" {
		race.sessions[1][0], race.leaving = "", token
		if token = w.renew(token); w.post(r, token, "/auth/sign-out").ok() {
			race.ended = token
		}
	}
	w.s.awaitRollbacks()
	race.isJudged = w.s.rollbacks.noneSince(began)
}

// renew returns a session's token as a welcome has it, which gateways accept without a lookup.
func (w *signIns) renew(token string) string {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	c, err := client.Dial(ctx, client.Config{URLs: w.s.gatewayURLs(), Guest: token, NetDial: w.device.dial, Version: clientversion.Tool})
	if err != nil {
		return token
	}
	defer c.Close()
	if c.User() != userIn(token) {
		return token
	}
	return c.Guest()
}

func (w *signIns) judge(r random, race *signInRace) {
	for p, provider := range raceProviders {
		res := w.insist(r, guest.NewSecret(), race.path(provider))
		owner := userIn(tokenIn(res))
		if owner == "" || owner == race.deleted {
			w.s.failf(race.subject, "a sign-in at %s was answered %s; %q is deleted", provider, res, race.deleted)
		}
		for i := range race.guests {
			if token := race.sessions[i][p]; token != "" && userIn(token) != race.deleted {
				w.expectUser(r, token, owner)
				w.s.count("sign-ins", 1)
			} else if token != "" {
				w.expectUser(r, token, "")
			}
		}
	}
	for i, g := range race.guests {
		isHers := func(token string) bool { return userIn(token) == g.User }
		switch {
		case g.User == race.deleted:
			w.s.count("deleted accounts", 1)
		case slices.ContainsFunc(race.sessions[i][:], isHers): // it has just been used
			w.expectUser(r, g.Secret, "")
		case i == 1 && isHers(race.leaving): // whether it has reached a gateway is unknown
		default: // her device has no other token for her
			w.expectUser(r, g.Secret, g.User)
		}
	}
	if race.ended != "" {
		w.expectUser(r, race.ended, "")
		w.s.count("sign-outs", 1)
	}
}

func (race *signInRace) path(provider string) string {
	return "/as/" + provider + "/" + race.subject + "?switch"
}

// tokenIn returns the guest token in a response, or "".
func tokenIn(res response) string {
	var out struct{ Guest string }
	if !res.ok() || json.Unmarshal([]byte(res.body), &out) != nil {
		return ""
	}
	return out.Guest
}

func userIn(token string) string { return guest.NewKeys(nil).Parse(token).User }

func (w *signIns) expectUser(r random, token, want string) {
	if res := w.insist(r, token, "/who"); !res.ok() || res.body != want {
		w.s.failf(userIn(token), "the token %s is that of %s, want %q", token, res, want)
	}
}

// insist repeats a request until its outcome is final.
func (w *signIns) insist(r random, token, path string) response {
	for deadline := time.Now().Add(retryFor); ; time.Sleep(time.Second) {
		res := w.post(r, token, path)
		if isFinal := res.status != 0 && res.status < http.StatusInternalServerError; isFinal || time.Now().After(deadline) {
			return res
		}
	}
}

func (w *signIns) post(r random, token, path string) response {
	return w.device.postAsGuest(pick(r, w.s.gateways), path, token, "")
}
