//go:build linux

package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"
)

// patience limits the wait for a process to start or to stop.
const patience = 2 * time.Minute

// Command describes a process.
type Command struct {
	Name    string
	Dir     string // for NAME.log
	Argv    []string
	Env     []string // NAME=VALUE, besides those of this process
	Ops     string   // HOST:PORT of its operations listener, if it has one
	WorkDir string   // empty: that of this process
	Output  *os.File // nil: the log
}

// Launch starts a process that dies with this one.
func Launch(c Command) (*Process, error) {
	p := newProcess(c)
	return p, p.Start()
}

func newProcess(c Command) *Process {
	return &Process{Name: c.Name, command: c, log: filepath.Join(c.Dir, c.Name+".log"), say: func(string, ...any) {}}
}

// Process is one real process, which may be started again after it ended.
type Process struct {
	Name string
	Addr string // its IP address, in a Cluster

	command Command
	log     string
	say     func(string, ...any)

	mu   sync.Mutex
	cmd  *exec.Cmd     // guarded by mu; nil: not running
	done chan struct{} // closed when cmd has ended; guarded by mu
}

// Start runs the process; its output is appended to its log file.
func (p *Process) Start() error {
	out, err := os.OpenFile(p.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return fmt.Errorf("open log of %s: %w", p.Name, err)
	}
	defer func() { _ = out.Close() }() // only the child writes
	c := &p.command
	cmd := exec.Command(c.Argv[0], c.Argv[1:]...)
	cmd.Stdout, cmd.Stderr = cmp.Or(c.Output, out), cmp.Or(c.Output, out)
	cmd.Dir, cmd.Env = c.WorkDir, append(os.Environ(), c.Env...)
	// No orphan survives a test that was killed.
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := starts.start(cmd); err != nil {
		return fmt.Errorf("start %s: %w", p.Name, err)
	}
	done := make(chan struct{})
	p.mu.Lock()
	p.cmd, p.done = cmd, done
	p.mu.Unlock()
	go func() { _ = cmd.Wait(); close(done) }() // Status has the result
	p.say("started %s (pid %d)", p.Name, cmd.Process.Pid)
	return nil
}

// Change has the process run another program from its next start on, unless that is empty,
// with more flags. Of a flag that is given twice the last one counts.
func (p *Process) Change(program string, flags ...string) {
	argv := append(p.command.Argv, flags...)
	argv[0] = cmp.Or(program, argv[0])
	p.command.Argv = argv
}

// Signal sends sig; after SIGKILL and SIGTERM it waits until the process ended.
func (p *Process) Signal(sig syscall.Signal) {
	p.mu.Lock()
	cmd, done := p.cmd, p.done
	p.mu.Unlock()
	if cmd == nil {
		return
	}
	p.say("%s to %s", sig, p.Name)
	_ = cmd.Process.Signal(sig) // it may have ended
	if sig == syscall.SIGKILL || sig == syscall.SIGTERM {
		<-done
	}
}

// Stop asks the process to end, and kills it if that takes too long. It fails unless the exit status is 0.
func (p *Process) Stop() error {
	defer time.AfterFunc(patience, func() { p.Signal(syscall.SIGKILL) }).Stop()
	p.Signal(syscall.SIGTERM)
	if p.Status() != 0 {
		return p.exitError()
	}
	return nil
}

// exitError describes the end of the process, with the last of its log.
func (p *Process) exitError() error {
	log, err := os.ReadFile(p.log)
	return errors.Join(fmt.Errorf("%s exited with status %d\n%s", p.Name, p.Status(), log[max(0, len(log)-600):]), err)
}

// Ended waits until the process has ended by itself.
func (p *Process) Ended(ctx context.Context) error {
	p.mu.Lock()
	done := p.done
	p.mu.Unlock()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("await the end of %s: %w", p.Name, ctx.Err())
	}
}

// Status is the exit status of a process that has ended.
func (p *Process) Status() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.cmd.ProcessState.ExitCode()
}

// Pid of the running process.
func (p *Process) Pid() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.cmd.Process.Pid
}

// Pause stops the process with SIGSTOP and returns when it stands still.
// SIGCONT lets it go on.
func (p *Process) Pause(ctx context.Context) error {
	p.Signal(syscall.SIGSTOP)
	for {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.Pid()))
		if err != nil {
			return fmt.Errorf("pause %s: %w", p.Name, err)
		}
		if _, after, _ := strings.Cut(string(stat), ") "); strings.HasPrefix(after, "T") {
			return nil
		}
		if err := Sleep(ctx, time.Millisecond); err != nil {
			return fmt.Errorf("pause %s: %w", p.Name, err)
		}
	}
}

// Ops is a URL on the process's operations listener.
func (p *Process) Ops(path string) string { return "http://" + p.OpsAddr() + path }

// OpsAddr is the HOST:PORT of the operations listener, or empty.
func (p *Process) OpsAddr() string { return p.command.Ops }

// Ready waits until /readyz reports that the process is ready. The process may be started again meanwhile.
func (p *Process) Ready(ctx context.Context) error {
	for {
		last := p.ask(ctx)
		if last == nil {
			return nil
		}
		if err := Sleep(ctx, 20*time.Millisecond); err != nil {
			return fmt.Errorf("await %s (log in %s): %w; last: %w", p.Name, p.log, err, last)
		}
	}
}

func (p *Process) ask(ctx context.Context) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, p.Ops("/readyz"), nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	body, _ := io.ReadAll(io.LimitReader(resp.Body, 1<<10))
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", resp.Status, body)
	}
	return nil
}

// Await calls try until it succeeds. It fails if the process ends first.
func (p *Process) Await(ctx context.Context, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		last := try(ctx)
		if last == nil {
			return nil
		}
		select {
		case <-p.Done():
			return p.exitError()
		case <-ctx.Done():
			return fmt.Errorf("await %s (log in %s): %w; last: %w", p.Name, p.log, ctx.Err(), last)
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// AwaitPort waits until the process listens at HOST:PORT.
func (p *Process) AwaitPort(ctx context.Context, addr string) error {
	return p.Await(ctx, func(ctx context.Context) error {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

// Sleep waits for d, unless ctx is done first.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// Output runs a command in dir, and returns all that it prints. An error includes that too.
func Output(ctx context.Context, dir string, argv ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", strings.Join(argv[:min(2, len(argv))], " "), err, out)
	}
	return out, err
}
