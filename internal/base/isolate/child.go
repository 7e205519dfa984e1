package isolate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"runtime/debug"
	"sync/atomic"
	"syscall"
	"time"
)

// Variable is the environment variable that marks a process as a child.
const Variable = "LIMPET_ISOLATED"

// childSetup is the JSON value of Variable. The int fields are file descriptors.
type childSetup struct {
	Kind   string `json:"kind"`
	Parent string `json:"parent"` // the node's name
	Memory int64  `json:"memory"` // bytes; 0 means no limit of its own

	Leash int `json:"leash"` // pipe that closes when the parent exits
	Beats int `json:"beats"` // pipe for heartbeats
	Box   int `json:"box"`
	Last  int `json:"last"` // file for the runtime's crash report
	Link  int `json:"link"` // listening sockets
	Ops   int `json:"ops"`
}

// heartbeat is a line that a child sends every heartbeatInterval.
type heartbeat struct {
	Node  string `json:"node,omitempty"` // NAME#BOOT
	Ready bool   `json:"ready,omitempty"`
	// QuietMS is the time after this heartbeat in which no further one is expected.
	QuietMS int64 `json:"quiet_ms,omitempty"`
}

const heartbeatInterval = 250 * time.Millisecond

// Child is the child's side of the connection to its supervisor. It is safe for concurrent use, and the methods of a
// nil Child do nothing.
type Child struct {
	childSetup
	table *SlotTable
	beats *os.File
	// kept holds the files that a successor needs after a handover. Unreferenced files would be closed by the garbage
	// collector.
	kept  []*os.File
	node  atomic.Pointer[string]
	ready func() bool
}

// Join connects to the supervisor and applies the memory limit. It returns nil if this process is not a child.
func Join() (*Child, error) {
	raw := os.Getenv(Variable)
	if raw == "" {
		return nil, nil
	}
	c := &Child{ready: func() bool { return false }}
	if err := json.Unmarshal([]byte(raw), &c.childSetup); err != nil {
		return nil, fmt.Errorf("%s: %w", Variable, err)
	}
	table, last := file(c.childSetup.Box, "box"), file(c.Last, "crash report")
	c.kept = append(c.kept, table, last)
	var err error
	if c.table, err = openTable(table); err != nil {
		return nil, err
	}
	if err := debug.SetCrashOutput(last, debug.CrashOptions{}); err != nil {
		return nil, fmt.Errorf("set crash report file: %w", err)
	}
	c.beats = file(c.Beats, "beats")
	if c.Memory > 0 {
		if err := limitMemory(c.Memory); err != nil {
			return nil, err
		}
	}
	return c, nil
}

func file(fd int, name string) *os.File { return os.NewFile(uintptr(fd), name) }

// stackShare limits a goroutine's stack to 1/stackShare of the child's memory, so that infinite recursion is reported
// as a stack overflow and not as out of memory.
const stackShare = 8

func limitMemory(bytes int64) error {
	debug.SetMemoryLimit(bytes / 10 * 9)
	debug.SetMaxStack(int(min(bytes/stackShare, 1<<30)))
	return limitData(bytes)
}

// Is reports whether this process is a child, and of which kind.
func (c *Child) Is() (kind string, yes bool) {
	if c == nil {
		return "", false
	}
	return c.Kind, true
}

// Listeners returns functions that open the listening sockets inherited from the parent.
func (c *Child) Listeners() (link, ops func() (net.Listener, error)) {
	if c == nil {
		return nil, nil
	}
	return func() (net.Listener, error) { return listener(c.Link) }, func() (net.Listener,
		error) {
		return listener(c.Ops)
	}
}

func listener(fd int) (net.Listener, error) {
	f := file(fd, "listener")
	defer f.Close()
	ln, err := net.FileListener(f)
	if err != nil {
		return nil, fmt.Errorf("inherit listener: %w", err)
	}
	return ln, nil
}

// Take allocates a slot for a room; see [SlotTable.Take].
func (c *Child) Take(room string) *Slot {
	if c == nil {
		return nil
	}
	return c.table.Take(room)
}

// Named sets the node ID and the readiness function that heartbeats report. Call it before Run.
func (c *Child) Named(node string, ready func() bool) {
	if c != nil {
		c.node.Store(&node)
		c.ready = ready
	}
}

// Quiet asks the parent not to expect heartbeats for d.
func (c *Child) Quiet(d time.Duration) {
	if c != nil {
		c.send(heartbeat{QuietMS: d.Milliseconds()})
	}
}

// Run sends heartbeats to the parent until ctx is done. It exits the process when the parent has exited.
func (c *Child) Run(ctx context.Context) error {
	go c.exitWithParent() // runs until the process exits: the read cannot be interrupted
	tick := time.NewTicker(heartbeatInterval)
	defer tick.Stop()
	for {
		b := heartbeat{Ready: c.ready()}
		if n := c.node.Load(); n != nil {
			b.Node = *n
		}
		c.send(b)
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

func (c *Child) send(b heartbeat) {
	line, err := json.Marshal(b)
	if err == nil {
		_, err = c.beats.Write(append(line, '\n')) // atomic: shorter than PIPE_BUF
	}
	if errors.Is(err, syscall.EPIPE) {
		os.Exit(1)
	}
}

// exitWithParent exits when the parent does, for systems whose kernel does not kill the child.
func (c *Child) exitWithParent() {
	leash := file(c.Leash, "leash")
	for b := make([]byte, 1); ; {
		if _, err := leash.Read(b); err != nil {
			os.Exit(1)
		}
	}
}
