package storetest

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// startTimeout is how long a server may take to respond after it starts.
const startTimeout = 20 * time.Second

// Redis is a real redis-server on a loopback port, which stays the same across restarts. Its data is in memory only,
// unless its arguments enable persistence. An append-only file is synced before each reply, as a new store requires.
type Redis struct {
	Addr string // HOST:PORT

	dir  string
	args []string

	mu   sync.Mutex
	cmd  *exec.Cmd
	out  *serverLog
	done chan struct{} // closed when cmd has ended
}

// StartRedis starts a server in a temporary directory, and stops it when the test ends. args are passed to
// redis-server, for example "--appendonly", "yes".
func StartRedis(t testing.TB, args ...string) (url string, r *Redis) {
	t.Helper()
	r, err := LaunchRedis(t.TempDir(), args...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.Kill)
	return r.URL(), r
}

// LaunchRedis is like StartRedis for use outside a test, for example in TestMain. The caller must stop the server with
// Kill and remove the directory.
func LaunchRedis(dir string, args ...string) (*Redis, error) {
	return launch(dir, append([]string{"--save", "", "--appendonly", "no", "--appendfsync", "always"}, args...))
}

// StartSentinel starts a Sentinel with a configuration file, which the Sentinel rewrites.
func StartSentinel(t testing.TB, conf string) *Redis {
	t.Helper()
	r, err := launch(t.TempDir(), []string{"--sentinel"}, conf)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.Kill)
	return r
}

// launch starts a server with its positional arguments and flags.
func launch(dir string, flags []string, first ...string) (*Redis, error) {
	var last error
	for range 5 { // another process may take the port between the look and the start
		port, err := freePort()
		if err != nil {
			return nil, err
		}
		r := &Redis{Addr: net.JoinHostPort("127.0.0.1", port), dir: dir}
		r.args = append(first, "--port", port, "--bind", "127.0.0.1", "--dir", dir, "--daemonize", "no")
		r.args = append(r.args, flags...)
		if last = r.Restart(); last == nil {
			return r, nil
		}
	}
	return nil, last
}

func freePort() (string, error) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", fmt.Errorf("find a free port: %w", err)
	}
	defer ln.Close()
	_, port, err := net.SplitHostPort(ln.Addr().String())
	return port, err
}

// URL returns the server's URL for redisstore.
func (r *Redis) URL() string { return "redis://" + r.Addr }

// Restart starts the server again with the same port and directory, after killing it if it is running. It returns when
// the server responds.
func (r *Redis) Restart() error {
	r.Kill()
	r.mu.Lock()
	defer r.mu.Unlock()
	cmd := exec.Command("redis-server", r.args...)
	cmd.Dir = r.dir
	r.out = &serverLog{}
	cmd.Stdout, cmd.Stderr = r.out, r.out
	endWithParent(cmd)
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start redis-server (is it installed?): %w", err)
	}
	done := make(chan struct{})
	r.cmd, r.done = cmd, done
	go func() {
		_ = cmd.Wait() // ends by Kill, or says why in its output
		close(done)
	}()
	return r.await()
}

// serverLog collects a server's output. It is safe for concurrent use.
type serverLog struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *serverLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *serverLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// listening reports whether the server has bound its port. A reply to PING does not prove that: it may come from another
// server that took the port first. Servers that log elsewhere or not at all cannot tell.
func (r *Redis) listening() bool {
	if slices.Contains(r.args, "--logfile") || slices.Contains(r.args, "--loglevel") {
		return true
	}
	text := strings.ToLower(r.out.String())
	return strings.Contains(text, "ready to accept connections") || strings.Contains(text, "sentinel id is")
}

// await polls until the server responds. mu must be held.
func (r *Redis) await() error {
	deadline := time.Now().Add(startTimeout)
	for {
		err := errors.New("not listening yet")
		if r.listening() {
			err = ping(r.Addr)
		}
		if err == nil {
			return nil
		}
		select {
		case <-r.done:
			return fmt.Errorf("redis-server on %s ended: %s", r.Addr, r.out.String())
		case <-time.After(10 * time.Millisecond):
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("redis-server on %s does not answer: %w", r.Addr, err)
		}
	}
}

func ping(addr string) error {
	c, err := net.DialTimeout("tcp", addr, time.Second)
	if err != nil {
		return err
	}
	defer c.Close()
	if err := c.SetDeadline(time.Now().Add(time.Second)); err != nil {
		return err
	}
	if _, err := c.Write([]byte("PING\r\n")); err != nil {
		return err
	}
	line, err := bufio.NewReader(c).ReadString('\n')
	if err != nil {
		return err
	}
	if strings.HasPrefix(line, "+PONG") || strings.HasPrefix(line, "-NOAUTH") {
		return nil
	}
	return errors.New(strings.TrimSpace(line))
}

// Kill stops the server with SIGKILL and waits for it to exit. It has no effect on a stopped server.
func (r *Redis) Kill() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.cmd == nil {
		return
	}
	_ = r.cmd.Process.Kill() // it may have ended by itself
	<-r.done
	r.cmd = nil
}

// Pause suspends the server's process, and leaves its connections open.
func (r *Redis) Pause() error { return r.signal(pause) }

// Resume resumes a paused server.
func (r *Redis) Resume() error { return r.signal(resume) }

func (r *Redis) signal(sig os.Signal) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.cmd == nil {
		return errors.New("redis-server is not running")
	}
	return r.cmd.Process.Signal(sig)
}
