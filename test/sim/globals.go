package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/host"
	"github.com/limpet-games/limpet/wire"
)

const treasury = "treasury/main"

// globals pays global rooms and rooms that messages create, from an HTTP route. A misspelt name, and a room that rejects
// its first message, must return the payment and leave no room. Each call must take effect at most once.
type globals struct {
	s    *simulation
	rang atomic.Bool // the alarm of a global room that nobody uses
}

func newGlobals(s *simulation, _ random) workload { return &globals{s: s} }

type (
	// Donate is a command that sends a Donation to a room.
	Donate struct{ ID, To string }
	// Donation is refused if its ID ends with "!".
	Donation struct{ ID string }
	// Audit asks for a coffer's state.
	Audit struct{}
)

// coffer is the handler of all of the workload's rooms.
type coffer struct {
	rooms.Base
	w     *globals `cbor:"-"`
	state struct {
		Calls, Received map[string]int
		Outcomes        map[string]string
	}
}

func (p *coffer) State() any { return &p.state }

func (p *coffer) Start(r rooms.Room, why rooms.Start) {
	if why.Why == rooms.Created && r.Name() == "belfry" {
		if err := rooms.SetAlarm(r, "ring", r.Now().Add(20*time.Second)); err != nil {
			panic(err)
		}
	}
}

func (p *coffer) Timer(rooms.Room, string) { p.w.rang.Store(true) }

func (p *coffer) donate(r rooms.Room, d Donate) (int, error) {
	p.state.Calls[d.ID]++
	return p.state.Calls[d.ID], rooms.Send(r, d.To, Donation{d.ID})
}

func (p *coffer) receive(_ rooms.Room, _ string, d Donation) (any, error) {
	if d.ID[len(d.ID)-1] == '!' {
		return nil, rooms.Refuse("no")
	}
	p.state.Received[d.ID]++
	return nil, nil
}

func (p *coffer) settle(_ rooms.Room, _ string, d Donation, _ any, err error) {
	p.state.Outcomes[d.ID] += fmt.Sprint(err)
}

func (p *coffer) audit(rooms.Room, Audit) (any, error) { return p.state, nil }

func (p *coffer) count(_ rooms.Room, _ string, d Donate) (int, error) {
	return p.state.Calls[d.ID], nil
}

func (w *globals) kinds(*process) []rooms.Kind {
	k := rooms.Kind{Name: "treasury", Names: []string{"main", "donor", "belfry"}, Durability: rooms.Journal(), EmptyAfter: time.Second}
	k.New = func() rooms.Handler {
		p := &coffer{w: w}
		p.state.Calls, p.state.Received, p.state.Outcomes = map[string]int{}, map[string]int{}, map[string]string{}
		return p
	}
	k.Routes = []rooms.Route{
		rooms.OnCommand((*coffer).donate), rooms.OnCommand((*coffer).audit), rooms.OnMessage((*coffer).receive),
		rooms.OnMessage((*coffer).count), rooms.OnReply((*coffer).settle),
	}
	guild := k
	guild.Name, guild.Names, guild.CreatedBy = "guild", nil, rooms.Rooms
	guild.Routes = slices.Clone(k.Routes)
	guild.Routes[2] = rooms.Creating(k.Routes[2])
	return []rooms.Kind{k, guild}
}

// serveDonation is the HTTP route. It responds with the number of calls that a lookup sees after its own.
func serveDonation(out http.ResponseWriter, r *http.Request) {
	d := Donate{r.FormValue("id"), r.FormValue("to")}
	var calls, seen int
	err := host.Call(r, "treasury/donor", d, &calls)
	if err == nil {
		err = host.Lookup(r, "treasury/donor", d, &seen)
	}
	if err != nil {
		http.Error(out, err.Error(), http.StatusBadGateway)
		return
	}
	_, _ = io.WriteString(out, fmt.Sprint(calls, seen)) // the caller may be gone
}

func (w *globals) run(ctx context.Context, r random) {
	p := &player{Process: w.s.net.Process("10.1.201.1"), s: w.s, name: "donor"}
	var all []Donate
	confirmed := map[string]bool{}
	for n := 0; r.pause(ctx, time.Second, 6*time.Second); n++ {
		d := pick(r, []Donate{{"", treasury}, {"", "treasury/mian"}, {"", fmt.Sprint("guild/", n%3)}, {"!", fmt.Sprint("guild/refuses-", n)}})
		d.ID = fmt.Sprint(n, d.ID)
		all, confirmed[d.ID] = append(all, d), w.donate(r, p, d)
	}
	w.s.awaitCalm()
	time.Sleep(time.Minute)
	if !w.rang.Load() {
		w.s.failf("treasury/belfry", "its alarm has not fired")
	}
	var donor coffer
	if !w.s.query(r, "treasury/donor", `{"type":"Audit"}`, &donor.state) {
		return
	}
	for _, d := range all {
		if calls := donor.state.Calls[d.ID]; calls > 1 || calls == 0 && confirmed[d.ID] {
			w.s.failf(d.ID, "the command took effect %d times", calls)
		} else if calls == 1 {
			w.verify(r, d, donor.state.Outcomes[d.ID])
		}
	}
	for _, room := range []string{"treasury/mian", "guild/squatted"} {
		if err := (creation{w.s}).visit(p, playerToken(p.name), room); !hasCode(err, wire.CodeNoRoom) {
			w.s.failf(room, "a client's join was answered: %v", err)
		}
	}
}

// donate calls the route, and reports whether it has succeeded.
func (w *globals) donate(r random, p *player, d Donate) bool {
	began := time.Now()
	c := http.Client{Timeout: 40 * time.Second, Transport: &http.Transport{DialContext: p.dial, DisableKeepAlives: true}}
	resp, err := c.Post("http://"+pick(r, w.s.gateways).ip+playersPort+"/donate?id="+d.ID+"&to="+d.To, "", nil)
	var res response
	if err == nil {
		body, err := io.ReadAll(resp.Body)
		if errors.Join(err, resp.Body.Close()) == nil {
			res = response{resp.StatusCode, string(body)}
		}
	}
	w.s.notef("donation %v: %s", d, res)
	if res.ok() && res.body != "1 1" || !res.ok() && w.s.delayFaults.noneSince(began) {
		w.s.failf(d.ID, "the route responded %s", res)
	}
	return res.ok()
}

func (w *globals) verify(r random, d Donate, outcome string) {
	var target coffer
	want := "<nil>"
	switch {
	case d.To == "treasury/mian":
		want = rooms.ErrNoRoom.Error()
	case d.ID[len(d.ID)-1] == '!':
		want = "no"
	case w.s.query(r, d.To, `{"type":"Audit"}`, &target.state) && target.state.Received[d.ID] != 1:
		w.s.failf(d.To, "it has received donation %s %d times", d.ID, target.state.Received[d.ID])
	}
	if outcome != want {
		w.s.failf(d.ID, "the donation to %s has the outcome %q, want %q", d.To, outcome, want)
	}
	w.s.count("donations", 1)
}
