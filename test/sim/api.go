package sim

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

// apiIP is the address of the operator and of the game's backend.
const apiIP = "10.0.3.1"

// retryFor is how long a workload retries a call. All faults end sooner.
const retryFor = 3 * time.Minute

// response is the outcome of a call to the admin API or the backend API.
type response struct {
	status int // 0 if there was no response; 503 also if the connection was refused
	body   string
}

func (r response) ok() bool { return r.status/100 == 2 }

// notDone reports whether the call is known to have had no effect, and may be retried.
func (r response) notDone() bool { return r.status == http.StatusServiceUnavailable }

// unknown reports whether the call may have had its effect or not.
func (r response) unknown() bool { return r.status == 0 || r.status == http.StatusGatewayTimeout }

func (r response) String() string { return fmt.Sprintf("%d %.200s", r.status, r.body) }

func (s *simulation) newAPIClient() *http.Client {
	p := s.net.Process(apiIP)
	return &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			return p.Dial(ctx, addr)
		},
	}}
}

// call sends one request to a random node. key is its Idempotency-Key, or empty.
func (s *simulation) call(r random, method, path, key, body string) response {
	return s.callNode(pick(r, s.nodes), method, path, key, body)
}

func (s *simulation) callNode(n *node, method, path, key, body string) response {
	// The NopCloser hides the body's type, so that net/http does not retry the request.
	req, err := http.NewRequest(method, "http://"+n.ip+opsPort+path, io.NopCloser(strings.NewReader(body)))
	if err != nil {
		panic(err)
	}
	if req.ContentLength = int64(len(body)); body == "" {
		req.Body = http.NoBody
	}
	req.Header.Set("Authorization", "Bearer "+opsToken)
	if key != "" {
		req.Header.Set("Idempotency-Key", key)
	}
	began := time.Now()
	res := roundTrip(s.api, req)
	s.notef("%s %s %s key=%q via %s, sent at %.3f: %s", method, path, body, key, n.name, began.Sub(s.history.start).Seconds(), res)
	return res
}

func roundTrip(c *http.Client, req *http.Request) response {
	resp, err := c.Do(req)
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return response{http.StatusServiceUnavailable, err.Error()}
	}
	if err != nil {
		return response{body: err.Error()}
	}
	body, err := io.ReadAll(resp.Body)
	if err := errors.Join(err, resp.Body.Close()); err != nil {
		return response{body: err.Error()}
	}
	return response{resp.StatusCode, strings.TrimSpace(string(body))}
}

// retry repeats a request until its outcome is final.
func (s *simulation) retry(r random, method, path, key, body string) response {
	for deadline := time.Now().Add(retryFor); ; {
		res := s.call(r, method, path, key, body)
		if !res.notDone() && !res.unknown() || time.Now().After(deadline) {
			return res
		}
		time.Sleep(r.between(100*time.Millisecond, time.Second))
	}
}

func roomPath(room string) string    { return "/api/v1/rooms/" + room }
func commandPath(room string) string { return roomPath(room) + "/commands" }

// create creates a room, sometimes from two backends at once, of which exactly one must succeed. If it returns false,
// the run has failed.
func (s *simulation) create(r random, room string) bool {
	return s.createBy(r, room, pick(r, []int{1, 1, 1, 2}))
}

func (s *simulation) createBy(r random, room string, backends int) bool {
	kind, name, _ := strings.Cut(room, "/")
	body := fmt.Sprintf(`{"kind":%q,"name":%q}`, kind, name)
	results := make([]response, backends)
	var wg sync.WaitGroup
	for i := range results {
		r := r.fork()
		wg.Go(func() { results[i] = s.retry(r, http.MethodPost, "/api/v1/rooms", fmt.Sprint("create-", i), body) })
	}
	wg.Wait()
	losers := slices.DeleteFunc(slices.Clone(results), response.ok)
	if len(losers) != len(results)-1 || len(losers) > 0 && losers[0].status != http.StatusConflict {
		s.failf(room, "requests to create it were answered %v", results)
		return false
	}
	return true
}

// query sends a command that changes nothing and decodes its answer into v. If that fails, the run has failed.
func (s *simulation) query(r random, room, command string, v any) bool {
	res := s.retry(r, http.MethodPost, commandPath(room), "", command)
	if !res.ok() || json.Unmarshal([]byte(res.body), v) != nil {
		s.failf(room, "command %q was answered %s", command, res)
		return false
	}
	return true
}

func mustJSON(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return b
}
