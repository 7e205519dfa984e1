package isolate

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"
)

// process is one run of the child.
type process struct {
	cmd         *exec.Cmd
	table       *SlotTable
	last        *os.File // the runtime's crash report
	leash       *os.File // closing it makes the child exit
	began       time.Time
	done        chan struct{}  // closed once it has exited and all heartbeats are read
	seen        map[int]uint64 // calls in flight at the last sample
	lasting     map[int]uint64 // those that were also in flight at the sample before
	sampled     time.Time
	checked     time.Time // the last call of silence
	aboveMemory bool      // at the last sample

	mu    sync.Mutex
	heard time.Time // time of the last heartbeat, or end of a quiet period; guarded by mu
	node  string    // guarded by mu
	ready bool      // guarded by mu
	err   error     // exit error; guarded by mu
}

const (
	startTimeout   = 10 * time.Second // to the first heartbeat
	maxCrashReport = 64 << 10         // bytes read of the crash report
	maxReason      = 200              // bytes of a crash's reason
)

// start starts a child. It must be called on a thread that lives as long as the child.
func (s *Supervisor) start() (p *process, err error) {
	p = &process{began: time.Now(), done: make(chan struct{})}
	files, beats, err := p.open(s.cfg)
	defer func() {
		for _, f := range files { // the child has its own; Close takes nil
			if f != p.last {
				f.Close()
			}
		}
		if err != nil {
			beats.Close()
			p.close()
		}
	}()
	if err != nil {
		return p, err
	}
	p.cmd = exec.Command(s.cfg.Command[0], s.cfg.Command[1:]...)
	if self != "" {
		p.cmd.Path = self
	}
	p.cmd.Stdout, p.cmd.Stderr = s.cfg.Output, s.cfg.Output
	p.cmd.WaitDelay = time.Second // its own children may hold its output open
	p.cmd.ExtraFiles = files      // from descriptor 3 on
	setup, err := json.Marshal(childSetup{Kind: s.cfg.Kind, Parent: s.cfg.Parent, Memory: s.cfg.Memory,
		Leash: 3, Beats: 4, Box: 5, Last: 6, Link: 7, Ops: 8})
	if err != nil {
		return p, fmt.Errorf("encode child setup: %w", err)
	}
	p.cmd.Env = append(s.cfg.Env(), Variable+"="+string(setup))
	bind(p.cmd)
	p.heard = time.Now().Add(startTimeout)
	if err := p.cmd.Start(); err != nil {
		return p, fmt.Errorf("start process of kind %s: %w", s.cfg.Kind, err)
	}
	go p.listen(beats)
	return p, nil
}

// open creates the pipes and files shared with the child. files are the child's ends, in descriptor order. After an
// error some of them are nil.
func (p *process) open(cfg Config) (files []*os.File, beats *os.File, err error) {
	files = make([]*os.File, 6)
	if files[0], p.leash, err = os.Pipe(); err != nil {
		return files, nil, fmt.Errorf("create parent pipe: %w", err)
	}
	if beats, files[1], err = os.Pipe(); err != nil {
		return files, nil, fmt.Errorf("create heartbeat pipe: %w", err)
	}
	if files[2], p.table, err = createTable(cfg.Dir, cfg.Slots); err != nil {
		return files, beats, err
	}
	if p.last, err = createUnlinked(cfg.Dir, "limpet-last-*"); err != nil {
		return files, beats, fmt.Errorf("create crash report file: %w", err)
	}
	files[3] = p.last
	if files[4], err = fileOf(cfg.Link); err == nil {
		files[5], err = fileOf(cfg.Ops)
	}
	return files, beats, err
}

func fileOf(ln net.Listener) (*os.File, error) {
	l, ok := ln.(interface{ File() (*os.File, error) })
	if !ok {
		return nil, fmt.Errorf("%T has no descriptor", ln)
	}
	return l.File()
}

// listen reads the child's heartbeats until it exits.
func (p *process) listen(beats *os.File) {
	lines := bufio.NewScanner(beats)
	ended := make(chan error, 1)
	go func() {
		err := p.cmd.Wait()
		beats.SetReadDeadline(time.Now().Add(100 * time.Millisecond)) // grandchildren may hold the pipe open
		ended <- err
	}()
	for lines.Scan() {
		var b heartbeat
		if json.Unmarshal(lines.Bytes(), &b) == nil {
			p.receive(b)
		}
	}
	err := <-ended
	if unread := lines.Err(); unread != nil && !errors.Is(unread, os.ErrDeadlineExceeded) {
		err = errors.Join(err, fmt.Errorf("read heartbeats: %w", unread))
	}
	beats.Close()
	p.mu.Lock()
	p.err = err
	p.mu.Unlock()
	close(p.done)
}

func (p *process) receive(b heartbeat) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.heard = time.Now().Add(time.Duration(min(b.QuietMS, maxQuiet.Milliseconds())) * time.Millisecond)
	if b.QuietMS == 0 {
		p.ready = b.Ready
	}
	if b.Node != "" {
		p.node = b.Node
	}
}

// maxQuiet is the longest quiet period that a child can request.
const maxQuiet = 10 * time.Minute

// silence returns the time since the last heartbeat, or since the end of a quiet period. It must be called at every
// heartbeatInterval. A longer gap does not count: this process has stalled then, and has read no heartbeats.
func (p *process) silence(now time.Time) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.checked.IsZero() && p.heard.Before(now) {
		stall := max(0, now.Sub(p.checked)-heartbeatInterval)
		p.heard = p.heard.Add(min(stall, now.Sub(p.heard)))
	}
	p.checked = now
	return now.Sub(p.heard)
}

func (p *process) state() (node string, ready bool, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.node, p.ready, p.err
}

// sampleCalls records which room calls have been in flight since the previous sample. It ignores a sample that follows
// too closely, as happens on a busy machine.
func (p *process) sampleCalls(at time.Time) {
	if at.Sub(p.sampled) < heartbeatInterval/2 {
		return
	}
	p.sampled = at
	now := p.table.calls()
	p.lasting = map[int]uint64{}
	for slot, n := range now {
		if p.seen[slot] == n {
			p.lasting[slot] = n
		}
	}
	p.seen = now
}

// crashing reports whether the runtime has started to write its crash report.
func (p *process) crashing() bool {
	info, err := p.last.Stat()
	return err == nil && info.Size() > 0
}

// memory returns the bytes that the child uses.
func (p *process) memory() int64 { return residentOf(p.cmd.Process.Pid) }

func (p *process) kill() { p.cmd.Process.Signal(syscall.SIGKILL) }

// death describes how the child exited. killed is the reason why the supervisor killed it, or "".
func (p *process) death(killed string) Exit {
	node, _, err := p.state()
	d := Exit{Node: node, Why: killed}
	report := make([]byte, maxCrashReport)
	n, _ := p.last.ReadAt(report, 0)
	c, crashed := readCrash(report[:n])
	crashed = crashed && killed == ""
	_, signalled := signalled(err)
	switch {
	case crashed:
		d.Why, d.Detail = "crash", c.reason
	case killed != "":
	case signalled:
		d.Why = "killed"
	default:
		d.Why = "ended"
	}
	if d.Detail == "" && err != nil {
		d.Detail = err.Error()
	}
	if d.Why != "ended" {
		d.Culprits = blame(p.table.inUse(), c, crashed, p.lasting)
	}
	return d
}

// exitedCleanly reports whether a child shut down as requested. A child without a node ID may not handle signals yet,
// and has no state to lose.
func (p *process) exitedCleanly() bool {
	node, _, err := p.state()
	sig, by := signalled(err)
	return err == nil || node == "" && by && sig == syscall.SIGTERM
}

// signalled returns the signal that ended a child. It returns false if none did.
func signalled(err error) (syscall.Signal, bool) {
	var exit *exec.ExitError
	if !errors.As(err, &exit) {
		return 0, false
	}
	status, ok := exit.Sys().(syscall.WaitStatus)
	if !ok || !status.Signaled() {
		return 0, false
	}
	return status.Signal(), true
}

// close releases the resources held for the child.
func (p *process) close() {
	p.last.Close() // Close of a nil file only returns an error
	p.leash.Close()
	if p.table != nil {
		p.table.close()
	}
}

// residentOf returns a process's resident memory, or 0 if that is unknown.
func residentOf(pid int) int64 {
	raw, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	if err != nil {
		return 0
	}
	f := strings.Fields(string(raw))
	if len(f) < 2 {
		return 0
	}
	return int64(number([]byte(f[1]))) * int64(os.Getpagesize())
}
