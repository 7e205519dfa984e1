//go:build integration && e2e && linux

package serve

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/health"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

var reloadFlags = flag.String("rollout", "--canary 3s --watch-for 1s", "the flags of the harmless deploys; empty for the defaults")

func plainVariant(edits int) variant { return variant{Version: fmt.Sprint("v", edits), Plain: &edits} }

// walkers play the plain game with pages that never update.
type walkers struct {
	m       *machine
	ctx     context.Context
	stop    func()
	running sync.WaitGroup
	rooms   map[string]*client.Room // a member of each
	steps   atomic.Int64
}

func newWalkers(m *machine) *walkers {
	ctx, cancel := context.WithCancel(m.t.Context())
	w := &walkers{m: m, ctx: ctx, rooms: map[string]*client.Room{}}
	w.stop = func() { cancel(); w.running.Wait() }
	return w
}

// join returns a new guest's membership in a meadow.
func (w *walkers) join(name string) *client.Room {
	t := w.m.t
	c, err := client.Dial(wait.Context(t), client.Config{URLs: []string{"ws://" + w.m.listen}, Guest: client.NewGuest})
	must(t, err)
	t.Cleanup(c.Close)
	wait.For(t, "a player joins", func() (err error) {
		w.rooms[name], err = c.Join(wait.Context(t), wire.ModeJoinOrCreate, "meadow", name, nil)
		return err
	})
	return w.rooms[name]
}

// add adds n players, whose steps have some more fields.
func (w *walkers) add(n int, fields string) {
	for i := range n {
		room := w.join(fmt.Sprint("m", i%4))
		w.running.Go(func() {
			for timer.Tick(w.ctx, 200*time.Millisecond) {
				w.steps.Add(1)
				if _, err := room.Send([]byte(`{"type":"Step","DX":1,` + fields + "}")); err != nil {
					w.m.t.Errorf("a step with %s: %v", fields, err)
					return
				}
			}
		})
	}
}

// wantAllSteps ends the game, and checks that the rooms have applied every step.
func (w *walkers) wantAllSteps() {
	w.stop()
	wait.For(w.m.t, "the rooms have applied all steps", func() error {
		var sum int64
		for _, room := range w.rooms {
			var state struct{ Steps int64 }
			raw, err := room.Request(wait.Context(w.m.t), []byte(`{"type":"Look"}`))
			must(w.m.t, err)
			must(w.m.t, json.Unmarshal(raw, &state))
			sum += state.Steps
		}
		if sum != w.steps.Load() {
			return fmt.Errorf("%d of %d", sum, w.steps.Load())
		}
		return nil
	})
	w.m.t.Logf("all %d steps were applied", w.steps.Load())
}

// listenForAlerts returns the URL of a webhook, and a function that returns what it has received.
func listenForAlerts(t *testing.T) (url string, received func() string) {
	var mu sync.Mutex
	var all strings.Builder
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		_, _ = io.Copy(&all, r.Body)
	}))
	t.Cleanup(hook.Close)
	return hook.URL, func() string {
		mu.Lock()
		defer mu.Unlock()
		return all.String()
	}
}

func TestHarmlessDeploysAndRollbacks(t *testing.T) {
	t.Parallel()
	m := newMachine(t, plainVariant(0))
	m.env = append(m.env, "LIMPET_MAX_CPU=0")
	hook, alerts := listenForAlerts(t)
	m.serve("--hosts", "2", "--alert-url", hook)
	w := newWalkers(m)
	defer w.stop()
	w.add(10, `"At":7`)
	newPages := map[int]string{1: `"At":7,"Pace":2`, 9: `"Hop":1`}
	var reports string
	for edits := 1; edits < len(plainEdits); edits++ {
		m.upload("mygame", plainVariant(edits))
		began := time.Now()
		reports += m.run(0, fmt.Sprintf("build v%d is running", edits), strings.Fields("rollout "+*reloadFlags)...)
		reports += m.run(0, fmt.Sprintf("build v%d is running", edits-1), "rollout", "--undo")
		reports += m.run(0, fmt.Sprintf("build v%d is running", edits), "rollout", "--watch-for", "1ms")
		t.Logf("%s: %s", plainEdits[edits], time.Since(began).Round(time.Second))
		if fields := newPages[edits]; fields != "" {
			w.add(3, fields)
		}
	}
	w.wantAllSteps()
	t.Logf("alerts: %q", alerts())
	// A busy machine may cause other problems. Those that last for less than 30 s show only in the reports of the deploys.
	for _, c := range []*health.Condition{health.DataLost, health.BuildRefused, health.RoomsFailing, health.HandlersFail, health.InputsUndecodable} {
		if strings.Contains(alerts(), c.Title) || (c.Severity != api.Hint && strings.Contains(reports, c.Title)) {
			t.Errorf("%s is reported:\n%s", c.Code, reports)
		}
	}
}

func TestOneRefusalHasAllReasons(t *testing.T) {
	t.Parallel()
	m := newMachine(t, plainVariant(plainCareless-1))
	m.serve("--hosts", "1")
	w := newWalkers(m)
	defer w.stop()
	w.add(3, `"Hop":1`)
	wait.Until(t, "the players walk", func() bool { return w.steps.Load() > 6 })
	must(t, w.rooms["m0"].Settle(wait.Context(t)))

	m.upload("next", plainVariant(plainCareless))
	out := m.run(1, "build v10 keeps running", "rollout", "next")
	t.Log(out)
	for _, want := range []string{"Obsolete: []", `Obsolete: []string{"State.Laps", "Step.Hop"}, // in kind meadow`, " --accept "} {
		if strings.Count(out, want) != 1 {
			t.Errorf("the refusal does not have %q once", want)
		}
	}
	_, advised, _ := strings.Cut(out, "run: ./mygame ")
	m.run(0, "accepted: ", append(strings.Fields(advised), "--dry-run")...)
	m.upload("next", plainVariant(plainAdvised))
	m.run(0, "build v12 is running", "rollout", "next", "--accept", "retired:inn", "--watch-for", "1s")
	w.wantAllSteps()
}

const crash = `{"type":"Look","Crash":true}`

func TestAlertOfAPanicLeadsToItsSender(t *testing.T) {
	t.Parallel()
	m := newMachine(t, plainVariant(0))
	m.serve("--hosts", "1").stop()
	m.upload("mygame", plainVariant(1)) // without a handover, the host does not know that its build is new
	hook, alerts := listenForAlerts(t)
	m.serve("--hosts", "1", "--alert-url", hook)
	heckler := newWalkers(m).join("m0")
	if _, err := heckler.Request(wait.Context(t), []byte(crash)); err == nil {
		t.Fatal("the request has not panicked")
	}
	wait.Until(t, "an alert comes", func() bool { return strings.Contains(alerts(), health.RoomsFailing.Title) })
	m.run(3, health.RoomsFailing.Title, "ps")
	_, sender, _ := strings.Cut(m.run(0, `sent by "`, "history"), `sent by "`)
	sender, _, _ = strings.Cut(sender, `"`)
	m.run(0, "", "ban", sender)
	wait.Until(t, "the sender is removed", func() bool {
		_, err := heckler.Request(wait.Context(t), []byte(`{"type":"Look"}`))
		return err != nil
	})
}

func TestOnlySeveralPlayersPanicsHaltAReload(t *testing.T) {
	t.Parallel()
	for hecklers, want := range map[int]string{1: "build v1 is running", 3: "an old bug"} {
		t.Run(fmt.Sprint(hecklers), func(t *testing.T) {
			m := newMachine(t, plainVariant(0))
			m.serve("--hosts", "1")
			w := newWalkers(m)
			var all []*client.Room
			for range hecklers {
				all = append(all, w.join("m0"))
			}
			m.upload("next", plainVariant(1))
			reload := m.start("rollout", "next", "--canary", "10s")
			reload.logs("host-1 restarted")
			for _, heckler := range all {
				if _, err := heckler.Request(wait.Context(t), []byte(crash)); err == nil {
					t.Fatal("the request has not panicked")
				}
			}
			wait.Receive(t, "the reload ends", reload.exited)
			if !strings.Contains(reload.log(), want) {
				t.Errorf("the reload's output lacks %q", want)
			}
		})
	}
}
