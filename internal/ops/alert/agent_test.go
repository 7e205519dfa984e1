package alert

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/health"
)

func parseFlags(args ...string) (o Flags, err error) {
	f := flags.New("test", "")
	o.Register(f)
	err = f.ParseArgs(args)
	return o, err
}

type transport func(*http.Request) (*http.Response, error)

func (f transport) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// world is a cluster of agents and their receiver, in virtual time.
type world struct {
	t     *testing.T
	hook  string // the fragment of the webhook's URL
	dir   string // of the ledgers, if they are kept
	stops map[string]func()

	mu         sync.Mutex
	agents     map[string]*Agent
	problems   []api.Problem
	split      bool                                                            // no node reaches another
	respond    func(node string, w http.ResponseWriter, r *http.Request) error // to alerts
	messages   []string
	attempts   int
	heartbeats int
}

func inWorld(t *testing.T, nodes int, f func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, agents: map[string]*Agent{}, stops: map[string]func(){}}
		for i := range nodes {
			w.start(fmt.Sprint("node-", i))
		}
		time.Sleep(time.Second) // so that the test acts between rounds
		f(w)
	})
}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) start(node string) {
	urls, err := parseFlags("--alert-url", "http://127.0.0.1/topic#"+w.hook, "--heartbeat-url", "http://127.0.0.1/beat")
	if err != nil {
		w.t.Fatal(err)
	}
	cfg := Config{
		URLs: urls, Node: node, Title: "game", Log: zerolog.Nop(), Metrics: prometheus.NewRegistry(),
		Clock: func(t time.Time) time.Time { return t }, Verdict: w.verdict, Broadcast: w.broadcast,
		Transport: transport(func(r *http.Request) (*http.Response, error) { return w.receive(node, r) }),
	}
	if w.dir != "" {
		cfg.File = filepath.Join(w.dir, node)
	}
	a := New(cfg)
	w.locked(func() { w.agents[node] = a })
	ctx, cancel := context.WithCancel(w.t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = a.Run(ctx) })
	w.t.Cleanup(running.Wait)
	w.stops[node] = func() {
		cancel()
		running.Wait()
		w.locked(func() { delete(w.agents, node) })
	}
}

func (w *world) verdict(context.Context) api.Health {
	w.mu.Lock()
	defer w.mu.Unlock()
	h := api.Health{Problems: w.problems, Nodes: []api.NodeState{{Name: "gateway", Role: "gateway"}, {Name: "host", Role: "host"}}}
	if len(h.Problems) == 0 {
		h.State, h.Summary = api.StateOK, "All is well"
	}
	return h
}

func (w *world) broadcast(_ context.Context, s State) (responses []State) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for node, a := range w.agents {
		if node != s.From.Node && !w.split {
			responses = append(responses, a.Exchange(s))
		}
	}
	return responses
}

func (w *world) receive(node string, r *http.Request) (*http.Response, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	response := httptest.NewRecorder()
	if r.URL.Path == "/beat" {
		w.heartbeats++
		return response.Result(), nil
	}
	w.attempts++
	body, err := io.ReadAll(r.Body)
	if err == nil && w.respond != nil {
		err = w.respond(node, response, r)
	}
	if err != nil {
		return nil, err
	}
	if response.Code == http.StatusOK {
		w.messages = append(w.messages, string(body))
	}
	return response.Result(), nil
}

// has gives the cluster these problems, and lets time pass.
func (w *world) has(d time.Duration, problems ...api.Problem) {
	w.locked(func() { w.problems = problems })
	time.Sleep(d)
	synctest.Wait()
}

func (w *world) receiver(respond func(string, http.ResponseWriter, *http.Request) error) {
	w.locked(func() { w.respond = respond })
}

func (w *world) take() (messages []string) {
	w.locked(func() { messages, w.messages = w.messages, nil })
	return messages
}

// want checks that one message for each text has arrived since the last call.
func (w *world) want(texts ...string) {
	w.t.Helper()
	if got := w.take(); !slices.EqualFunc(got, texts, strings.Contains) {
		w.t.Fatalf("got %q, want %q", got, texts)
	}
}

func (w *world) sender() string {
	w.t.Helper()
	all := slices.DeleteFunc(slices.Collect(maps.Keys(w.agents)), func(node string) bool { return !w.agents[node].State().Sending() })
	if len(all) != 1 {
		w.t.Fatalf("the senders are %v", all)
	}
	return all[0]
}

var (
	storeDown   = health.StoreSilent.On("host", "connection refused")
	clockOff    = health.ClockOff.On("gateway", "by 5s")
	backupsFail = health.BackupsFail.On("gateway", "no space left on device")
)

func TestOneMessageAtTheBeginningAndOneAtTheEnd(t *testing.T) {
	for _, p := range []api.Problem{storeDown, clockOff, health.StoreFull.On("host", "disk is full")} {
		inWorld(t, 3, func(w *world) {
			w.has(time.Minute, p)
			w.want(fmt.Sprintf("%s: %s\nSince Jan 1 00:00:10 UTC, on %s: %s\nNext: %s", strings.ToUpper(string(p.Severity)), p.Title, p.Nodes[0], p.Detail, p.Do))
			w.has(59*time.Minute, p)
			w.has(90 * time.Second)
			w.want("RESOLVED: " + p.Title + "\nIt began on Jan 1 00:00:10 UTC, and lasted about 1h0m0s.\n\nAll is well")
			w.has(time.Hour)
			w.want()
		})
	}
}

func TestALastingProblemIsRepeatedDaily(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.has(time.Hour, backupsFail)
		w.stops[w.sender()]()
		w.has(22*time.Hour, backupsFail)
		w.want("WARNING", "runbook.md#limpetbackupsfail")
		w.has(26*time.Hour, health.BackupsFail.On("gateway", "read-only file system"))
		w.has(2 * time.Minute)
		w.want(stillOpen+"Since Jan 1 00:00:10 UTC, on gateway: read-only", stillOpen, "lasted about 49h0m0s.\n")
	})
}

func TestRestartsOfManyNodesDoNotAddUp(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		for i := range 40 {
			w.has(20*time.Second, health.NodeSilent.On(fmt.Sprint("host-", i%20), ""))
		}
		w.want()
	})
}

func TestRejectedLoginsHaveAMessageOnlyIfTheyGoOn(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		rejected := health.LoginsRefused.On("gateway", "")
		for range 3 {
			w.has(health.Aftermath+roundInterval, rejected)
			w.has(5 * time.Minute)
		}
		w.want()
		w.has(3*time.Minute, rejected)
		w.want("CRITICAL: Players cannot log in")
	})
}

func TestARollingUpdateHasAMessageOnlyIfItNeverEnds(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		mixed := health.BuildsDiffer.On("host-1", "")
		w.has(50*time.Minute, mixed)
		w.want()
		w.has(15*time.Minute, mixed)
		w.want("WARNING: Nodes run different builds")
	})
}

func TestSymptomsHaveNoMessages(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		alone := health.JoinsFail.On("gateway", "")
		explained := alone
		explained.Causes = []string{storeDown.Code}
		w.has(time.Minute, storeDown)
		w.has(5*time.Minute, storeDown, explained)
		w.has(health.Aftermath, alone)
		w.want("CRITICAL: The store", "RESOLVED: The store")
		w.has(3*time.Minute, alone)
		w.want("WARNING: Players cannot join", "CRITICAL: Players cannot join")
	})
}

func TestADelayedMessageSaysThatTheProblemMayBeOver(t *testing.T) {
	l, now := Ledger{Incidents: map[string]incident{}}, time.Now()
	raise(&l, storeDown, now, now)
	for over, problems := range map[bool][]api.Problem{false: {storeDown}, true: nil} {
		if m, _ := compose(&l, "game", &api.Health{Problems: problems}); strings.Contains(m.text, "may be over") != over {
			t.Errorf("with %d problems: %s", len(problems), m.text)
		}
	}
}

func TestAProblemThatGetsWorseIsNotResolved(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.has(time.Minute, health.StoreSlow.On("host", ""))
		w.has(5*time.Minute, storeDown)
		w.want("WARNING: The store is slow", "CRITICAL: The store is unreachable")
	})
	inWorld(t, 1, func(w *world) {
		w.has(time.Minute, health.StoreFilling.On("host", ""))
		w.has(5*time.Minute, health.StoreFull.On("host", ""))
		w.has(5*time.Minute, health.NoHost.On("", ""))
		w.want("WARNING: The store is nearly full", "Still open: The store is nearly full", "CRITICAL: No room host")
	})
	inWorld(t, 1, func(w *world) {
		p := health.HandlersFail.On("other-host", "")
		for _, p.Severity = range []api.Severity{api.Warning, api.Critical, api.Warning, api.Critical} {
			w.has(5*time.Minute, p)
		}
		w.has(2 * time.Minute)
		w.want("WARNING", "CRITICAL", "now runs without other-host")
	})
}

func TestOnlyAlarmsWake(t *testing.T) {
	with := func(p api.Problem, causes ...string) api.Problem {
		p.Severity, p.Causes = api.Critical, causes
		return p
	}
	lagOf := func(players int) api.Problem {
		p := with(health.RoomsLate.On("host", ""), health.CodeSlow.Code)
		p.Count, p.Of = players, 100
		return p
	}
	died, slowCode := health.NodeDied.On("other-host", ""), with(health.CodeSlow.On("host", ""))
	for _, c := range []struct {
		name     string
		lasts    time.Duration
		problems []api.Problem
		wakes    bool
	}{
		{"a crash", time.Hour, []api.Problem{died}, false},
		{"a node that hangs", time.Hour, []api.Problem{health.NodeSilent.On("other-host", "")}, false},
		{"joins that failed in a crash", health.Aftermath, []api.Problem{with(died), with(health.JoinsFail.On("gateway", ""), died.Code)}, false},
		{"a crash that leaves players waiting", time.Minute, []api.Problem{with(died), with(health.PlayersWithoutRoom.On("gateway", ""), died.Code)}, true},
		{"lag of a few", time.Hour, []api.Problem{slowCode, lagOf(50)}, false},
		{"brief lag of most", 4 * time.Minute, []api.Problem{slowCode, lagOf(51)}, false},
		{"lasting lag of most", 6 * time.Minute, []api.Problem{slowCode, lagOf(51)}, true},
		{"a backup that fails once", 5 * time.Minute, []api.Problem{backupsFail}, false},
		{"backups that keep failing", 11 * time.Minute, []api.Problem{backupsFail}, true},
		{"a store that fills", 6 * time.Minute, []api.Problem{health.StoreFilling.On("host", "")}, true},
	} {
		for _, service := range []string{"ntfy", "slack"} {
			inWorld(t, 0, func(w *world) {
				w.hook = service
				w.start("only")
				woken := false
				w.receiver(func(_ string, _ http.ResponseWriter, r *http.Request) error {
					woken = woken || r.Header.Get("X-Priority") != "low"
					return nil
				})
				w.has(c.lasts, c.problems...)
				w.has(time.Hour)
				if woken != c.wakes {
					t.Errorf("%s through %s: woken is %t, by %q", c.name, service, woken, w.take())
				}
			})
		}
	}
}

func TestFlapping(t *testing.T) {
	for half, most := range map[time.Duration]int{10 * time.Second: 2, 90 * time.Second: 4, 10 * time.Minute: 10} {
		inWorld(t, 1, func(w *world) {
			for range 2 * time.Hour / half {
				w.has(half, storeDown)
				w.has(half)
			}
			w.has(time.Hour)
			if got := w.take(); len(got) < 2 || len(got) > most || !strings.HasPrefix(got[len(got)-1], "RESOLVED") {
				t.Errorf("flapping every %v sends %q", half, got)
			}
		})
	}
}

func TestAStormOfWarningsIsLimitedAndDelaysNothingCritical(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		var all []api.Problem
		for i := range 50 {
			all = append(all, api.Problem{Code: fmt.Sprint(i), Severity: api.Warning, Title: fmt.Sprintf("<%d>", i), Detail: strings.Repeat("é", 4*i)})
			w.has(time.Minute, all...)
		}
		got := w.take()
		if len(got) > 13 {
			t.Errorf("%d messages in 50 minutes", len(got))
		}
		all = append(all, storeDown)
		w.has(time.Minute, all...)
		got = append(got, w.take()...)
		if last := got[len(got)-1]; !strings.HasPrefix(last, "CRITICAL") {
			t.Errorf("the last message is %q", last)
		}
		w.has(2*time.Hour, all...)
		got = append(got, w.take()...)
		if n := strings.Count(strings.Join(got, ""), "WARNING: "); n != 50 {
			t.Errorf("%d of 50 warnings have arrived", n)
		}
		if slices.ContainsFunc(got, func(m string) bool { return len(m) > 1900 }) {
			t.Error("a message is too long")
		}
	})
}

func TestASuccessorContinues(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.has(30*time.Second, storeDown)
		w.stops[w.sender()]() // just before it would send
		w.has(80*time.Second, storeDown)
		w.want("CRITICAL")
		for i := range 4 {
			w.stops[w.sender()]()
			w.start(fmt.Sprint("new-", i))
			w.has(2*time.Minute, storeDown)
		}
		w.stops[w.sender()]()
		w.has(2 * time.Minute)
		w.want("RESOLVED")
	})
}

func TestASenderThatStopsHandsOverWhileItStillResponds(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.has(time.Minute)
		sender := w.sender()
		stopping := w.agents[sender]
		w.stops[sender]()
		w.locked(func() { w.agents[sender] = stopping })
		w.has(80*time.Second, storeDown)
		w.want("CRITICAL")
	})
}

func TestTheLedgerSurvivesARestartOfAllNodes(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "only"), []byte(`{"gro`), 0o600); err != nil {
		t.Fatal(err)
	}
	inWorld(t, 0, func(w *world) {
		w.dir = dir
		for _, problems := range [][]api.Problem{{storeDown}, {storeDown}, nil, nil} {
			w.start("only")
			w.has(2*time.Minute, problems...)
			w.stops["only"]()
		}
		w.want("CRITICAL", "RESOLVED")
	})
}

func TestAPartitionHeals(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.locked(func() { w.split = true })
		w.has(5*time.Minute, storeDown)
		w.locked(func() { w.split = false })
		w.has(5 * time.Minute)
		w.want("CRITICAL", "CRITICAL", "RESOLVED")
	})
}

func TestAnotherNodeTriesIfTheSenderIsCutOff(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.has(time.Minute)
		cutOff := w.sender()
		w.receiver(func(node string, _ http.ResponseWriter, _ *http.Request) error {
			if node == cutOff {
				return errors.New("no route")
			}
			return nil
		})
		w.has(2*time.Minute, storeDown)
		w.want("CRITICAL")
	})
}

func TestAReceiverThatIsDownLearnsWhatItMissed(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.receiver(func(_ string, response http.ResponseWriter, _ *http.Request) error {
			response.WriteHeader(http.StatusBadGateway)
			return nil
		})
		for range 3 {
			w.has(10*time.Minute, storeDown)
			w.has(10*time.Minute, health.AlertsFail.On("host", ""))
		}
		if err := w.agents[w.sender()].Err(); err == nil || w.attempts > 35 {
			t.Errorf("after %d attempts in an hour, the problem is %v", w.attempts, err)
		}
		w.receiver(nil)
		w.has(3 * time.Minute)
		w.want("could not be reported earlier")
		if err := w.agents[w.sender()].Err(); err != nil {
			t.Error(err)
		}
	})
}

func TestAReceiverWhoseResponsesAreLostIsNotFlooded(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.receiver(func(_ string, _ http.ResponseWriter, r *http.Request) error {
			httptrace.ContextClientTrace(r.Context()).WroteHeaders()
			return io.EOF
		})
		w.has(2*time.Hour, storeDown)
		if w.attempts > 24 {
			t.Errorf("%d messages in two hours", w.attempts)
		}
	})
}

func TestAllNodesRespectARateLimit(t *testing.T) {
	for _, header := range []string{"600", "Sat, 01 Jan 2000 00:10:40 GMT", ""} {
		inWorld(t, 3, func(w *world) {
			w.receiver(func(_ string, response http.ResponseWriter, _ *http.Request) error {
				w.respond = nil
				response.Header().Set("Retry-After", header)
				response.WriteHeader(http.StatusTooManyRequests)
				if header == "" {
					return json.NewEncoder(response).Encode(object{"retry_after": 599.5})
				}
				return nil
			})
			w.has(10*time.Minute+30*time.Second, storeDown)
			w.want()
			w.has(30*time.Second, storeDown)
			w.want("CRITICAL")
		})
	}
}

func TestHeartbeatsComeWhilePlayersCanPlay(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.has(10*time.Minute, backupsFail)
		w.has(10*time.Minute, storeDown)
		w.has(roundInterval)
		if w.heartbeats != 11 {
			t.Errorf("%d heartbeats", w.heartbeats)
		}
	})
}

func TestStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var downUntil time.Time
		checks := 0
		h := Status(func(context.Context) bool {
			checks++
			return !time.Now().Before(downUntil)
		})
		for _, c := range []struct {
			outage time.Duration
			want   int
		}{{0, 200}, {2 * time.Second, 200}, {time.Hour, 503}, {time.Hour, 503}, {0, 200}} {
			downUntil, checks = time.Now().Add(c.outage), 0
			var monitors sync.WaitGroup
			for range 50 {
				monitors.Go(func() {
					w := httptest.NewRecorder()
					h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/", nil))
					if w.Code != c.want {
						t.Errorf("in an outage of %v: %d", c.outage, w.Code)
					}
				})
			}
			monitors.Wait()
			if checks > 4 {
				t.Errorf("50 requests have caused %d checks", checks)
			}
			time.Sleep(statusFor)
		}
	})
}
