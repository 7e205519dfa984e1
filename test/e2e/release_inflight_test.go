//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

// keysPerBank is the number of entries in a bank, so that an audit stays small however long the test runs.
const keysPerBank = 200

// caravan is the backend, the toll service and the players of test/programs/caravan.
type caravan struct {
	t   *testing.T
	ctx context.Context
	cl  atomic.Pointer[cluster.Cluster]

	mu       sync.Mutex
	tollKeys map[string]string // the key of each task that has come, by payload
	paid     map[string]bool   // payloads whose task was answered with success
}

// post sends a request of the backend API through any node until it has a final answer. It returns status 0 when the
// test ends.
func (c *caravan) post(path, key, body string) (status int, answer string) {
	cl := c.cl.Load()
	nodes := append(cl.Gateways[:len(cl.Gateways):len(cl.Gateways)], cl.Hosts...)
	for c.ctx.Err() == nil {
		status, answer, err := postOnce(c.ctx, nodes[rand.IntN(len(nodes))].Ops("/api/v1"+path), key, body)
		if err == nil && status != http.StatusServiceUnavailable && status != http.StatusGatewayTimeout {
			return status, answer
		}
		time.Sleep(50 * time.Millisecond) // backoff
	}
	return 0, ""
}

func postOnce(ctx context.Context, url, key, body string) (int, string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		return 0, "", err
	}
	req.Header.Set("Authorization", "Bearer "+cluster.Secret)
	if key != "" {
		req.Header.Set("Idempotency-Key", key)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, "", err
	}
	defer func() { _ = resp.Body.Close() }()
	answer, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(answer), err
}

func (c *caravan) openBank(name string) {
	status, answer := c.post("/rooms", "open", `{"kind":"bank","name":"`+name+`"}`)
	if status != http.StatusCreated && status != 0 {
		c.t.Errorf("open bank %s: %d %s", name, status, answer)
	}
}

// tell sends a bank a command, and opens the bank first if there is none.
func (c *caravan) tell(bank, key, data string) string {
	path := "/rooms/bank/" + bank + "/commands"
	status, answer := c.post(path, key, data)
	if status == http.StatusNotFound {
		c.openBank(bank)
		status, answer = c.post(path, key, data)
	}
	if status != http.StatusOK && status != 0 {
		c.t.Errorf("command %s for bank %s: %d %s", data, bank, status, answer)
	}
	return answer
}

// bankOf returns the bank for the entry WHO-N.
func bankOf(entry string) string {
	who, number, _ := strings.Cut(entry, "-")
	n, _ := strconv.Atoi(number) // the audit finds one that is no number
	return fmt.Sprintf("of-%s-%d", who, n/keysPerBank)
}

// ServeHTTP passes a task on to a bank, as a command with the task's key. It reports a failure the first time, so that
// tasks are always waiting for a retry.
func (c *caravan) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return // its host was killed
	}
	entry, key := string(body), r.Header.Get("Idempotency-Key")
	c.tell(bankOf(entry), key, entry)
	c.mu.Lock()
	defer c.mu.Unlock()
	switch first, again := c.tollKeys[entry]; {
	case !again:
		c.tollKeys[entry] = key
		w.WriteHeader(http.StatusServiceUnavailable)
	case first != key:
		c.t.Errorf("the task of %s came with the keys %s and %s", entry, first, key)
	default:
		c.paid[entry] = true
	}
}

// workload makes steps, numbered from 0, each of which has the entry NAME-STEP booked in a bank.
type workload struct {
	name   string
	byTask bool
	step   func(n int) error
	done   atomic.Int64
}

// traveler returns a player who is transferred at each step, and must arrive with the bag of that step.
func (c *caravan) traveler(name string) *workload {
	cl, err := client.Dial(c.ctx, client.Config{URLs: c.cl.Load().URLs()})
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(cl.Close)
	r, err := cl.Join(c.ctx, wire.ModeJoinOrCreate, "journaled", name+"-0", []byte("0"))
	if err != nil {
		c.t.Fatal(err)
	}
	return &workload{name: name, byTask: true, step: func(n int) error {
		if _, err := r.Send([]byte("go")); err != nil {
			return err
		}
		for r.Name() != fmt.Sprintf("%s-%d", name, n+1) {
			if r.Status().Over != nil || cluster.Sleep(c.ctx, 10*time.Millisecond) != nil {
				return fmt.Errorf("is in %s: %+v", r.ID(), r.Status())
			}
		}
		if bag, err := r.Request(c.ctx, nil); err != nil || string(bag) != strconv.Itoa(n+1) {
			return fmt.Errorf("arrives in %s with the bag %q, %v", r.ID(), bag, err)
		}
		return nil
	}}
}

// teller returns a backend that sends a new command at each step, and repeats an earlier one.
func (c *caravan) teller(name string) *workload {
	return &workload{name: name, step: func(n int) error {
		for _, n := range []int{n, n - rand.IntN(n%keysPerBank+1)} {
			entry := fmt.Sprintf("%s-%d", name, n)
			if got := c.tell(bankOf(entry), entry, entry); got != strconv.Itoa(n%keysPerBank+1) {
				return fmt.Errorf("command %s is answered %q", entry, got)
			}
		}
		return nil
	}}
}

// closer returns a backend that makes a room at each step, which closes with a task pending.
func (c *caravan) closer(name string) *workload {
	return &workload{name: name, byTask: true, step: func(n int) error {
		room := fmt.Sprintf("%s-%d", name, n)
		c.openBank(room)
		status, answer := c.post("/rooms/bank/"+room+"/commands", "close", "close")
		if status != http.StatusOK {
			return fmt.Errorf("close: %d %s", status, answer)
		}
		return nil
	}}
}

// audit waits for a workload's tasks, and wants each of its steps booked exactly once.
func (c *caravan) audit(w *workload) {
	steps := int(w.done.Load())
	books := map[string]map[string]int{}
	for n := 0; n < steps && w.byTask; n++ {
		entry := fmt.Sprintf("%s-%d", w.name, n)
		wait.Until(c.t, "the retry of the task of "+entry, func() bool {
			c.mu.Lock()
			defer c.mu.Unlock()
			return c.paid[entry]
		})
	}
	for n := range steps {
		entry := fmt.Sprintf("%s-%d", w.name, n)
		bank := bankOf(entry)
		if books[bank] == nil {
			var book map[string]int
			if err := json.Unmarshal([]byte(c.tell(bank, "", "audit")), &book); err != nil {
				c.t.Fatalf("audit of %s: %v", bank, err)
			}
			books[bank] = book
		}
		if times := books[bank][entry]; times != 1 {
			c.t.Errorf("%s is booked %d times", entry, times)
		}
	}
	c.t.Logf("%s: %d steps", w.name, steps)
}

// tellBusyBank sends the commands from one number up to another to a bank that has more keys than a checkpoint keeps.
func (c *caravan) tellBusyBank(from, to int) {
	for n := from; n < to; n++ {
		if got := c.tell("busy", fmt.Sprint(n), "x"); got != strconv.Itoa(n+1) {
			c.t.Fatalf("command %d for the busy bank is answered %q", n, got)
		}
	}
}

// rollInFlight rolls a cluster from the release to this build and back, while transfers, tasks and commands are in
// flight. Each takes effect exactly once.
func (r release) rollInFlight(t *testing.T) {
	r.roomd = r.program("caravan")
	next := release{roomd: program(t, "test/programs/caravan"), gatewayd: program(t, "cmd/gatewayd")}
	dir := t.TempDir()
	roomd, gatewayd := filepath.Join(dir, "roomd"), filepath.Join(dir, "gatewayd")
	install(t, r.roomd, roomd)
	install(t, r.gatewayd, gatewayd)

	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	c := &caravan{t: t, ctx: ctx, tollKeys: map[string]string{}, paid: map[string]bool{}}
	tolls := httptest.NewServer(c)
	var running sync.WaitGroup
	defer func() { cancel(); running.Wait(); tolls.Close() }()
	cl, err := cluster.Start(t.Context(), cluster.Config{Dir: cmp.Or(os.Getenv("LIMPET_E2E_LOGS"), dir), Roomd: roomd,
		Gatewayd: gatewayd, Hosts: 3, Gateways: 2, Edge: []string{"--drain-spread", "500ms"},
		Env: []string{"CARAVAN_TOLLS=" + tolls.URL}, Log: t.Output()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cl.Stop() })
	c.cl.Store(cl)

	workloads := []*workload{c.traveler("ann"), c.traveler("bob"), c.traveler("cyd"), c.traveler("dee"),
		c.teller("shop"), c.teller("mail"), c.closer("match")}
	var stopped atomic.Bool
	for _, w := range workloads {
		running.Go(func() {
			for n := 0; !stopped.Load() && ctx.Err() == nil; n++ {
				if err := w.step(n); err != nil {
					t.Errorf("%s, step %d: %v", w.name, n, err)
					cancel()
					return
				}
				w.done.Add(1)
				time.Sleep(rand.N(200 * time.Millisecond)) // it is a pace, not a wait
			}
		})
	}
	progress := func() {
		met(ctx, t, cl)
		for _, w := range workloads {
			before := w.done.Load()
			wait.Until(t, "three more steps of "+w.name, func() bool { return w.done.Load() >= before+3 })
		}
	}
	roll := func(to release) {
		install(t, to.roomd, roomd)
		install(t, to.gatewayd, gatewayd)
		for _, replace := range []func(){
			func() { restartInPlace(ctx, t, cl.Hosts[0]) },
			func() { cl.Gateways[0].Signal(syscall.SIGTERM); startAgain(ctx, t, cl.Gateways[0]) },
			func() { cl.Hosts[1].Signal(syscall.SIGTERM); startAgain(ctx, t, cl.Hosts[1]) }, // which drains
			func() { cl.Hosts[2].Signal(syscall.SIGKILL); startAgain(ctx, t, cl.Hosts[2]) },
			func() { cl.Gateways[1].Signal(syscall.SIGKILL); startAgain(ctx, t, cl.Gateways[1]) },
		} {
			progress()
			replace()
		}
		progress()
	}

	c.tellBusyBank(0, 100)
	roll(next)
	c.tellBusyBank(0, 700)
	c.tellBusyBank(0, 10) // from the archive
	roll(r)
	c.tellBusyBank(0, 10)
	c.tellBusyBank(700-keysPerBank, 701)

	stopped.Store(true)
	running.Wait()
	for _, w := range workloads {
		c.audit(w)
	}
}

func restartInPlace(ctx context.Context, t *testing.T, host *cluster.Process) {
	t.Helper()
	_, err := cluster.RestartInPlace(ctx, host, host.Name, func() error {
		return host.Admin(ctx, "/v1/restart", map[string]any{"host": host.Name}, nil)
	})
	if err != nil {
		t.Fatal(err)
	}
}
