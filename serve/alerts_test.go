//go:build integration && e2e && linux

package serve

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/support/wait"
)

// inbox records the paths and bodies of requests.
type inbox struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *inbox) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.text.WriteString("\n" + r.URL.Path + " ")
	_, _ = io.Copy(&b.text, r.Body) // the test misses what is cut off
}

func (b *inbox) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// await fails after two minutes.
func (b *inbox) await(t *testing.T, text string) {
	t.Helper()
	wait.Until(t, "a request has "+text, func() bool { return strings.Contains(b.String(), text) })
}

func TestTheServerCallsForHelp(t *testing.T) {
	t.Parallel()
	var got inbox
	receiver := httptest.NewServer(&got)
	t.Cleanup(func() { receiver.Close(); t.Log(&got) })
	ip := cluster.NewLoopback().Addr(cluster.NodeRedis)
	redis, err := cluster.LaunchRedis(t.Context(), t.TempDir(), ip)
	must(t, err)
	stopRedis := sync.OnceValue(redis.Stop)
	t.Cleanup(func() { must(t, stopRedis()) })
	m := newMachine(t, variant{Version: "v1"})
	server := m.serve("--redis", "redis://"+ip+":6379", "--max-cpu", "0",
		"--alert-url", receiver.URL+"/hush-topic", "--heartbeat-url", receiver.URL+"/hush-beat")

	got.await(t, "/hush-beat")
	output := m.run(0, "sent a test message to 127.0.0.1", "test-alert")
	got.await(t, "/hush-topic TEST")
	m.awaitBody("http://"+m.listen+"/limpet/status", `{"up":true}`)
	state, err := m.data.ReadState()
	must(t, err)
	for _, n := range state.Nodes {
		m.awaitBody("http://"+state.Nodes[0].Ops+"/metrics/all", `go_goroutines{instance="`+n.Name+`"}`)
	}

	must(t, stopRedis())
	got.await(t, "CRITICAL: The store is unreachable")
	m.awaitBody("http://"+m.listen+"/limpet/status", `{"up":false}`)

	receiver.Close()
	output += m.run(1, "connection refused", "test-alert") + m.run(3, "CRITICAL", "ps")
	if strings.Contains(output+server.log(), "hush") {
		t.Errorf("a URL is revealed in the log, or in:\n%s", output)
	}
}

// awaitBody waits until a URL of the server responds with a text.
func (m *machine) awaitBody(url, text string) {
	m.t.Helper()
	_, token, err := opshttp.ReadTokens(m.data.Path(datadir.OpsTokens))
	must(m.t, err)
	wait.Until(m.t, url+" has "+text, func() bool {
		req, err := http.NewRequestWithContext(m.t.Context(), http.MethodGet, url, nil)
		must(m.t, err)
		req.Header.Set("Authorization", "Bearer "+token)
		resp, err := http.DefaultClient.Do(req)
		must(m.t, err)
		body, err := io.ReadAll(resp.Body)
		must(m.t, errors.Join(err, resp.Body.Close()))
		return strings.Contains(string(body), text)
	})
}
