package sim

import (
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// Two hosts have space for 180 players, and 540 come within two seconds.
func TestScriptedLaunchIsShed(t *testing.T) {
	runScript(t, 2, func(s *script) {
		w := newOverload(s.simulation, s.r).(*overload)
		w.cost = 0.01
		s.serveKindsOf(w)
		var mu sync.Mutex
		var playing []*tab
		var tabs [540]*tab
		join := func(n int) {
			tab, err := w.join(n)
			if err != nil {
				t.Errorf("player %d: %v", n, err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			playing, tabs[n] = append(playing, tab), tab
		}
		for n := range len(tabs) {
			time.Sleep(4 * time.Millisecond)
			s.background.Go(func() { join(n) })
		}
		inAmong := func(from, to int) int {
			mu.Lock()
			defer mu.Unlock()
			return len(slices.DeleteFunc(slices.Clone(tabs[from:to]), func(tab *tab) bool { return tab == nil }))
		}
		in := func() []*tab {
			mu.Lock()
			defer mu.Unlock()
			return slices.DeleteFunc(slices.Clone(playing), func(tab *tab) bool { return tab.Err() != nil || tab.over() != nil })
		}
		defer func() {
			for _, tab := range in() {
				tab.Close()
			}
		}()
		time.Sleep(30 * time.Second)
		first := in()
		if n := len(first); n < 160 || n > 200 || s.problem("cpu_full").Code == "" {
			t.Errorf("%d players are in, and the problem is %s", n, mustJSON(s.problem("cpu_full")))
		}

		for n := range 10 { // their pages are reloaded, and reach either gateway
			tabs[n].Close()
			began := time.Now()
			join(n)
			if took := time.Since(began); took > 8*time.Second { // one retry
				t.Errorf("player %d is back after %v", n, took)
			}
		}
		for _, tab := range in()[:60] {
			tab.Close()
			time.Sleep(250 * time.Millisecond)
		}
		time.Sleep(10 * time.Second)
		if early, late := inAmong(0, 360), inAmong(360, 540); early < len(first)+30 || late > 10 {
			t.Errorf("%d of the first 360 players have got in, and %d of the last 180", early, late)
		}
		first = in()

		s.current(s.gateways[0]).kill()
		time.Sleep(10 * time.Second)
		if slices.ContainsFunc(first, func(tab *tab) bool { return tab.over() != nil }) {
			t.Error("a player has not resumed on the full gateway")
		}
		s.start(s.gateways[0])

		for left := 480; left > 120; left -= 60 {
			for _, tab := range in()[:60] {
				tab.Close()
			}
			time.Sleep(10 * time.Second)
			if n := len(in()); n < min(150, left-60) || n > 180+32 { // a gateway always admits 32
				t.Errorf("%d of %d players are in", n, left-60)
			}
		}
		if p := s.problem("cpu_full"); p.Code != "" {
			t.Errorf("all players are in, and the problem is %s", mustJSON(p))
		}
	})
}

// firstHostBurns gives the other hosts a kind that nobody joins.
type firstHostBurns struct{ *overload }

func (w firstHostBurns) kinds(p *process) []rooms.Kind {
	kinds := w.overload.kinds(p)
	if p.node != w.s.hosts[0] {
		kinds[0].Name = "unused"
	}
	return kinds
}

// The CPUs of a full cluster are idle while the game's host is down. That lasts until the gateways have disconnected its members.
func TestScriptedOutageAddsNoPlaces(t *testing.T) {
	runScript(t, 2, func(s *script) {
		w := firstHostBurns{newOverload(s.simulation, s.r).(*overload)}
		w.cost = 0.01
		s.serveKindsOf(w)
		const players = 300
		in := make(chan *tab, players)
		for n := range players {
			time.Sleep(4 * time.Millisecond)
			s.background.Go(func() {
				tab, err := w.join(n)
				if err != nil {
					t.Errorf("player %d: %v", n, err)
				}
				in <- tab
			})
		}
		time.Sleep(20 * time.Second)
		before := len(in)
		_, inLine, _ := strings.Cut(s.callNode(s.gateways[0], http.MethodGet, "/metrics", "", "").body, "\nlimpet_gateway_joins_in_line ")
		if inLine == "" || inLine[0] == '0' {
			t.Error("the metrics show no line")
		}
		s.current(s.hosts[0]).kill()
		time.Sleep(50 * time.Second)
		s.start(s.hosts[0])
		time.Sleep(25 * time.Second)
		if after := len(in); before > 200 || after > before*11/10 {
			t.Errorf("%d players were in before the outage, and %d after it", before, after)
		}
		for range players {
			if tab := <-in; tab != nil {
				tab.Close()
			}
		}
	})
}
