//go:build linux

package network

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"
)

// Players is a Node process that runs players.mjs. It is safe for concurrent use.
type Players struct {
	cmd   *exec.Cmd
	ended chan struct{}
	err   error // why the process has ended; set before ended is closed

	writing sync.Mutex
	in      *json.Encoder

	mu      sync.Mutex
	lastID  int                 // of players and calls
	pending map[int]chan Status // by call
}

// StartPlayers starts a process for players who trust a certificate. The prefix precedes its command.
func (s System) StartPlayers(ctx context.Context, certificate string, prefix ...string) (*Players, error) {
	argv := slices.Concat(prefix, []string{"node", filepath.Join(s.Module, "bench/network/players.mjs"), s.Client, s.Packages})
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Env = append(os.Environ(), "NODE_EXTRA_CA_CERTS="+certificate)
	cmd.Stderr, cmd.SysProcAttr = os.Stderr, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	in, errIn := cmd.StdinPipe()
	out, errOut := cmd.StdoutPipe()
	if err := errors.Join(errIn, errOut); err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start players: %w", err)
	}
	all := &Players{cmd: cmd, ended: make(chan struct{}), in: json.NewEncoder(in), pending: map[int]chan Status{}}
	go func() {
		all.err = fmt.Errorf("read from the players' process: %w", all.readResults(out))
		close(all.ended)
	}()
	return all, nil
}

// Stop kills the process.
func (all *Players) Stop() {
	_ = all.cmd.Process.Kill() // it may have ended, which calls have reported
	<-all.ended
	_ = all.cmd.Wait() // it was killed
}

func (all *Players) readResults(out io.Reader) error {
	for results := json.NewDecoder(out); ; {
		var result struct {
			Call   int
			Status Status
		}
		if err := results.Decode(&result); err != nil {
			return err
		}
		all.mu.Lock()
		all.pending[result.Call] <- result.Status
		delete(all.pending, result.Call)
		all.mu.Unlock()
	}
}

// New adds a player, who has not connected yet.
func (all *Players) New() Player {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.lastID++
	return Player{all, all.lastID}
}

func (all *Players) newCall() (id int, result chan Status) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.lastID++
	all.pending[all.lastID] = make(chan Status, 1)
	return all.lastID, all.pending[all.lastID]
}

// Player is one client, with one membership.
type Player struct {
	process *Players
	id      int
}

// Status is what a player has seen.
type Status struct {
	Left       string // why the membership has ended or never began; empty while it lasts
	Reconnects int
	Age        float64 // seconds since the last tick that the player knows of
	MaxAge     float64 // the greatest Age since resetMaxAge
	Recorded   Recording
}

// Recording sums up the time since startRecording.
type Recording struct {
	States   int
	AgeP99   float64 // of Status.Age, sampled evenly over time
	DelayP99 float64 // of the seconds until a state shows a move
}

// call calls a method of the class Player in players.mjs.
func (p Player) call(ctx context.Context, method string, argument any) (Status, error) {
	all := p.process
	id, result := all.newCall()
	all.writing.Lock()
	err := all.in.Encode(map[string]any{"call": id, "player": p.id, "method": method, "argument": argument})
	all.writing.Unlock()
	if err != nil {
		return Status{}, fmt.Errorf("write to the players' process: %w", err)
	}
	select {
	case status := <-result:
		return status, nil
	case <-all.ended:
		return Status{}, all.err
	case <-ctx.Done():
		return Status{}, fmt.Errorf("%s: %w", method, ctx.Err())
	}
}

func (p Player) do(ctx context.Context, method string) error {
	_, err := p.call(ctx, method, nil)
	return err
}

var errGaveUp = errors.New("the client has given up")

// Join connects to HOST:PORT as a new guest, and returns with a room's first state. Without a name, it is quick play.
func (p Player) Join(ctx context.Context, addr, kind, name string) error {
	status, err := p.call(ctx, "join", map[string]string{"url": "wss://" + addr, "kind": kind, "name": name})
	if status.Left != "" {
		return fmt.Errorf("join %s/%s: %w: %s", kind, name, errGaveUp, status.Left)
	}
	return err
}

// Status returns what the player has seen so far.
func (p Player) Status(ctx context.Context) (Status, error) { return p.call(ctx, "status", nil) }

// Move sends an input, and returns when a state shows it.
func (p Player) Move(ctx context.Context) error { return p.do(ctx, "move") }

func (p Player) awaitDoubt(ctx context.Context) error  { return p.do(ctx, "awaitDoubt") }
func (p Player) resume(ctx context.Context) error      { return p.do(ctx, "resume") }
func (p Player) drop(ctx context.Context) error        { return p.do(ctx, "drop") }
func (p Player) resetMaxAge(ctx context.Context) error { return p.do(ctx, "resetMaxAge") }

func (p Player) breakSockets(ctx context.Context) error   { return p.do(ctx, "breakSockets") }
func (p Player) startRecording(ctx context.Context) error { return p.do(ctx, "startRecording") }

func (p Player) wakeAndMove(ctx context.Context) error {
	if err := p.do(ctx, "wake"); err != nil {
		return err
	}
	return p.Move(ctx)
}

func (p Player) keepMoving(ctx context.Context, meanInterval time.Duration) error {
	_, err := p.call(ctx, "keepMoving", meanInterval.Milliseconds())
	return err
}
