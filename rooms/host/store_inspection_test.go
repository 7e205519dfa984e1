//go:build integration

package host

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/snapshot/redisstore"
	"github.com/limpet-games/limpet/snapshot/storetest"
	"github.com/limpet-games/limpet/test/support/wait"
)

// lines is what a process writes, from several goroutines.
type lines struct {
	mu   sync.Mutex
	text []byte
}

func (l *lines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text = append(l.text, b...)
	return len(b), nil
}

func (l *lines) last() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := strings.Split(strings.TrimSpace(string(l.text)), "\n")
	return all[len(all)-1]
}

func TestEvictingRedisEndsTheHost(t *testing.T) {
	url, _ := storetest.StartRedis(t, "--maxmemory-policy", "allkeys-lru")
	var out lines
	ended := make(chan int, 1)
	go func() {
		ended <- Command([]string{"--redis", url, "--gossip", "127.0.0.1:0", "--link", "127.0.0.1:0", "--ops", "127.0.0.1:0",
			"--shared-memory", ""}, &out, &out, tallyKind(rooms.None()))
	}()
	status := wait.Receive(t, "the end of a host whose Redis evicts", ended)
	last := out.last()
	for _, want := range []string{"roomd: ", "allkeys-lru", "fix: CONFIG SET maxmemory-policy noeviction", "allow_eviction"} {
		if !strings.Contains(last, want) {
			t.Errorf("the last line lacks %q: %s", want, last)
		}
	}
	if status != flags.ExitUsage {
		t.Errorf("status %d", status)
	}
}

// wired is a process of which only the store's part runs.
func wired(t *testing.T, s storeFlags) (w *daemon.Wiring, readyz func() (status int, reasons map[string]string)) {
	t.Helper()
	metrics := daemon.NewRegistry("roomd")
	ops, err := opshttp.New(opshttp.Flags{Addr: "127.0.0.1:0"}, zerolog.Nop(), metrics)
	if err != nil {
		t.Fatal(err)
	}
	w = &daemon.Wiring{Log: zerolog.Nop(), Metrics: metrics, Ops: ops}
	store, err := s.open(w)
	if err != nil {
		t.Fatal(err)
	}
	s.inspection.joins(&daemon.Cluster{Label: "game"})
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- ops.Run(ctx, ln) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
		if err := store.Shut(); err != nil {
			t.Error(err)
		}
	})
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	return w, func() (int, map[string]string) {
		resp, err := client.Get("http://" + ln.Addr().String() + "/readyz")
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		var answer struct{ Reasons map[string]string }
		if err := json.NewDecoder(resp.Body).Decode(&answer); err != nil {
			t.Fatal(err)
		}
		return resp.StatusCode, answer.Reasons
	}
}

func TestReadyOnceTheStoreIsInspected(t *testing.T) {
	t.Parallel()
	evicts, _ := storetest.StartRedis(t, "--appendonly", "yes", "--maxmemory-policy", "allkeys-lru")
	fine, _ := storetest.StartRedis(t, "--appendonly", "yes")
	for name, tt := range map[string]struct {
		flags storeFlags
		takes bool
	}{
		"suitable":                    {storeFlags{redis: fine}, true},
		"evicts":                      {storeFlags{redis: evicts}, false},
		"evicts, allowed by the flag": {storeFlags{redis: evicts, allowEviction: true}, true},
		"evicts, allowed in the URL":  {storeFlags{redis: evicts + "?allow_eviction=true"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			w, readyz := wired(t, tt.flags)
			if status, why := readyz(); status != http.StatusServiceUnavailable || why["store"] != "store not inspected" {
				t.Errorf("before the inspection: %d %v", status, why)
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			ended := make(chan error, 1)
			go func() { ended <- w.Parts.Run(ctx) }()
			if tt.takes {
				wait.Until(t, "the process is ready", func() bool { status, _ := readyz(); return status == http.StatusOK })
				cancel()
			}
			if err := <-ended; (err == nil) != tt.takes {
				t.Errorf("ended with %v", err)
			}
			if status, why := readyz(); !tt.takes && (status != http.StatusServiceUnavailable || why["store"] == "") {
				t.Errorf("ready with a store that was refused: %d %v", status, why)
			}
		})
	}
}

func TestHostWaitsForItsRedisToKeepData(t *testing.T) {
	t.Parallel()
	url, server := storetest.StartRedis(t)
	w, readyz := wired(t, storeFlags{redis: url})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- w.Parts.Run(ctx) }()
	wait.Until(t, "readiness names the cause", func() bool { _, why := readyz(); return strings.Contains(why["store"], "appendonly") })
	c := redis.NewClient(&redis.Options{Addr: server.Addr, ReadTimeout: -1})
	defer func() { _ = c.Close() }()
	if err := c.ConfigSet(ctx, "appendonly", "yes").Err(); err != nil {
		t.Fatal(err)
	}
	wait.Until(t, "the process is ready", func() bool { status, _ := readyz(); return status == http.StatusOK })
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

func TestDevTakesAnyRedis(t *testing.T) {
	t.Setenv(flags.DevNodeVariable, "1")
	url, _ := storetest.StartRedis(t, "--maxmemory-policy", "allkeys-lru")
	w, readyz := wired(t, storeFlags{redis: url})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- w.Parts.Run(ctx) }()
	wait.Until(t, "the process is ready", func() bool { status, _ := readyz(); return status == http.StatusOK })
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// A Redis that is a replica may be the primary soon: the host waits for it.
func TestHostWaitsForAReplicaToBePromoted(t *testing.T) {
	t.Parallel()
	url, replica := storetest.StartRedis(t, "--appendonly", "yes", "--replicaof", "127.0.0.1 1")
	w, readyz := wired(t, storeFlags{redis: url})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- w.Parts.Run(ctx) }()
	wait.Until(t, "readiness names the cause", func() bool { _, why := readyz(); return strings.Contains(why["store"], "it is a replica") })
	c := redis.NewClient(&redis.Options{Addr: replica.Addr, ReadTimeout: -1})
	defer c.Close()
	if err := c.Do(ctx, "REPLICAOF", "NO", "ONE").Err(); err != nil {
		t.Fatal(err)
	}
	wait.Until(t, "the process is ready", func() bool { status, _ := readyz(); return status == http.StatusOK })
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// What keeps a Redis from serving the host is told in readiness and log, once for
// each cause, and without a password.
func TestInspectionSaysWhyTheStoreDoesNotServe(t *testing.T) {
	t.Parallel()
	_, locked := storetest.StartRedis(t, "--requirepass", "hunter2")
	for url, want := range map[string]string{
		locked.URL():                      "requires a password",
		"redis://:hunter3@" + locked.Addr: "rejected the user or the password",
		"rediss://" + locked.Addr:         "does not use TLS",
		"redis://127.0.0.1:1":             "is unreachable",
	} {
		store, err := redisstore.New(url, redisstore.Config{})
		if err != nil {
			t.Fatal(err)
		}
		wait.For(t, url, func() error { // a stalled machine is another cause
			var out lines
			i := &inspection{store: store, log: zerolog.New(&out)}
			for range 2 {
				_, err := store.Inspect(t.Context())
				i.failed(err)
			}
			text := string(out.text)
			if strings.Contains(text, "hunter") {
				t.Errorf("%s: the log has the password: %s", url, text)
			}
			if err := i.ready(); !errors.Is(err, errNotInspected) || !strings.Contains(err.Error(), want) {
				return fmt.Errorf("readiness says %w", err)
			}
			if strings.Count(text, "\n") != 1 || !strings.Contains(text, want) {
				return fmt.Errorf("the log says %s", text)
			}
			return nil
		})
		if err := store.Shut(); err != nil {
			t.Error(err)
		}
	}
}
