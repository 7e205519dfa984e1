// Package supervisor keeps child processes running, for limpet dev and for a game's serve command. It restarts them
// with backoff and ends them with their parent. It also provides their data directory's lock, secrets and ports.
package supervisor

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/process"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/node/flags"
)

// Child is a process that Run restarts whenever it exits. Set the exported fields before calling Run. The methods are
// safe for concurrent use.
type Child struct {
	Name         string
	Command      []string
	Env          []string
	Output       io.Writer // receives standard output and standard error
	Spawner      *Spawner
	Report       func(event string) // called when the process exits, is restarted or must be killed
	Exited       func()             // if not nil, called between an exit and the restart
	RestartDelay time.Duration
	StopTimeout  time.Duration // after which a process that was asked to stop is killed

	mu      sync.Mutex
	process *os.Process // guarded by mu, as all below; nil while it is down
	starts  int
	since   time.Time // of the last start or exit
	persist bool
	wake    chan struct{} // capacity 1: skip the next restart delay
}

// StartError reports that a child cannot run.
type StartError struct {
	Name string
	// Settings reports that the process rejected its settings. Its output has the reason.
	Settings bool
	Err      error
}

// Error returns the child's name and the cause.
func (e *StartError) Error() string { return fmt.Sprintf("%s cannot start: %v", e.Name, e.Err) }

// A child that exits within tooSoon of its start is restarted with exponential backoff.
const (
	tooSoon    = 5 * time.Second
	maxBackOff = 30 * time.Second
)

// Run keeps the process running until ctx is done, and then stops it. Until Persist is called, it returns a
// *StartError if the program cannot be started or rejects its settings.
func (ch *Child) Run(ctx context.Context) error {
	soon := 0 // consecutive early exits
	for {
		started := time.Now()
		err := ch.once(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if err := ch.hopeless(err); err != nil {
			return err
		}
		if time.Since(started) < tooSoon {
			soon++
		} else {
			soon = 0
		}
		wait, wake := backOff(ch.RestartDelay, soon), ch.wakeChannel()
		select {
		case <-wake:
			wait = 0
		default:
		}
		if ch.Exited != nil {
			ch.Exited()
		}
		ch.Report(ended(err) + "; restarting" + in(wait))
		select {
		case <-ctx.Done():
			return nil
		case <-wake:
		case <-time.After(wait):
		}
	}
}

// hopeless returns an error if a restart after this exit would not help.
func (ch *Child) hopeless(err error) error {
	ch.mu.Lock()
	defer ch.mu.Unlock()
	exit, exited := errors.AsType[*exec.ExitError](err)
	settings := exited && exit.ExitCode() == flags.ExitUsage
	if ch.persist || !settings && ch.starts > 0 {
		return nil
	}
	return &StartError{Name: ch.Name, Settings: settings, Err: err}
}

// Persist makes Run restart the process after any exit. Call it once the settings have proved valid: a Go program
// that panics exits with the same status as one that rejects its settings.
func (ch *Child) Persist() {
	ch.mu.Lock()
	defer ch.mu.Unlock()
	ch.persist = true
}

// backOff returns the restart delay. It doubles with each consecutive early exit, starting with the second.
func backOff(down time.Duration, soon int) time.Duration {
	if soon < 2 {
		return down
	}
	return retry.Backoff{Initial: max(down, time.Second/2), Max: maxBackOff}.Delay(soon - 1)
}

// once runs the process to its end.
func (ch *Child) once(ctx context.Context) error {
	cmd := exec.Command(ch.Command[0], ch.Command[1:]...)
	cmd.Env = ch.Env
	cmd.Stdout, cmd.Stderr = ch.Output, ch.Output
	cmd.WaitDelay = time.Second // for pipes that its own children hold open
	release, err := ch.Spawner.start(cmd)
	if err != nil {
		return fmt.Errorf("start: %w", err)
	}
	defer release()
	if again := ch.began(cmd.Process); again {
		ch.Report(fmt.Sprintf("restarted, pid %d", cmd.Process.Pid))
	}
	dead := make(chan struct{})
	var stopping sync.WaitGroup
	stopping.Go(func() { ch.stopWith(ctx, cmd.Process, dead) })
	err = cmd.Wait()
	ch.died()
	close(dead)
	stopping.Wait()
	return err
}

// stopWith asks the process to end when ctx is done, and kills it if it takes too long.
func (ch *Child) stopWith(ctx context.Context, p *os.Process, dead <-chan struct{}) {
	select {
	case <-dead:
		return
	case <-ctx.Done():
	}
	_ = process.Stop(p) // fails if it has just exited
	select {
	case <-dead:
	case <-time.After(ch.StopTimeout):
		ch.Report("did not exit; killing it")
		_ = p.Kill()
	}
}

func (ch *Child) began(p *os.Process) (again bool) {
	ch.mu.Lock()
	defer ch.mu.Unlock()
	ch.process, ch.since = p, time.Now()
	ch.starts++
	return ch.starts > 1
}

func (ch *Child) died() {
	ch.mu.Lock()
	defer ch.mu.Unlock()
	ch.process, ch.since = nil, time.Now()
}

func (ch *Child) wakeChannel() chan struct{} {
	ch.mu.Lock()
	defer ch.mu.Unlock()
	if ch.wake == nil {
		ch.wake = make(chan struct{}, 1)
	}
	return ch.wake
}

// Kill ends the process as a crash would. It reports false if the process is down.
func (ch *Child) Kill() (pid int, ok bool) {
	ch.mu.Lock()
	defer ch.mu.Unlock()
	if ch.process == nil {
		return 0, false
	}
	return ch.process.Pid, ch.process.Kill() == nil
}

// Restart kills the process if it runs, and starts it without delay.
func (ch *Child) Restart() {
	select {
	case ch.wakeChannel() <- struct{}{}:
	default: // already requested
	}
	ch.Kill()
}

// Status is the state of a child.
type Status struct {
	PID    int       // 0 while it is down
	Starts int       // processes started so far
	Since  time.Time // of the last start or exit; zero before the first start
}

// Status returns the current state.
func (ch *Child) Status() Status {
	ch.mu.Lock()
	defer ch.mu.Unlock()
	s := Status{Starts: ch.starts, Since: ch.since}
	if ch.process != nil {
		s.PID = ch.process.Pid
	}
	return s
}

// RunAll calls run for all children concurrently, until ctx is done or one fails, and then stops the rest.
func RunAll[C any](ctx context.Context, children []C, run func(C, context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ends := make(chan error, len(children))
	for _, ch := range children {
		go func() { ends <- run(ch, ctx) }()
	}
	var first error
	for range children {
		if err := <-ends; err != nil && first == nil {
			first = err
			cancel()
		}
	}
	return first
}

func ended(err error) string {
	if err == nil {
		return "exited"
	}
	return "crashed (" + err.Error() + ")"
}

func in(d time.Duration) string {
	if d == 0 {
		return ""
	}
	return " in " + d.String()
}
