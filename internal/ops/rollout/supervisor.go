package rollout

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// Build is an executable that a Supervisor keeps.
type Build struct {
	Name    string // its version, which builds may share
	Program string // identifies it
}

// Programs runs the commands of builds that need no cluster.
type Programs interface {
	// Describe returns the kinds of a build.
	Describe(context.Context, Build) (api.Description, error)
	// Load loads the stored rooms into a build, and changes nothing.
	Load(context.Context, Build) (Loaded, error)
}

// A Supervisor keeps builds and runs hosts with them. It starts a host again whenever it exits.
type Supervisor interface {
	Programs
	Hosts() []Host
	// RollingBack is called once a rollback is decided, and before any host goes back. It records the decision for the
	// supervisor's next start. An error does not stop the rollback.
	RollingBack(bad, good Build) error
}

// Host is a room host of a Supervisor. It must be safe for concurrent use.
type Host interface {
	Name() string
	// Assigned returns the build with which the host next starts, or restarts in place. Assign changes it.
	Assigned() Build
	Assign(Build) error
	// Runs reports whether the host has a process, and that executes a build.
	Runs(Build) bool
	// Ready returns why the host takes no rooms. That is ErrSilent if its process does not respond.
	Ready(context.Context) error
	// Replace kills the host's process, if it has one, and starts another without delay.
	Replace()
	// OnExit sets the function, or nil, that is called between each exit and the next start. It returns once no call of the
	// previous function is in progress.
	OnExit(func())
}

// ErrSilent means that a host is down or hangs.
var ErrSilent = errors.New("process: does not respond")

func isSilent(ctx context.Context, h Host) bool { return errors.Is(h.Ready(ctx), ErrSilent) }

const (
	readyPoll = 100 * time.Millisecond
	// maxExits is how often a host may exit while it is expected to get ready. One exit may be that of the previous build.
	maxExits = 2
)

// awaitBuild waits until a host is ready with its assigned build.
func (r *run) awaitBuild(ctx context.Context, h Host) error {
	var exits atomic.Int32
	h.OnExit(func() { exits.Add(1) })
	defer h.OnExit(nil)
	b := h.Assigned()
	for late := time.Now().Add(r.Within); ; {
		err := ErrSilent
		if h.Runs(b) {
			err = h.Ready(ctx)
		}
		switch {
		case err == nil:
			return nil
		case exits.Load() > maxExits:
			return fmt.Errorf("build %s crashes (see the server's log)", b.Name)
		case time.Now().After(late) || !retry.Sleep(ctx, readyPoll):
			return fmt.Errorf("build %s did not get ready: %w", b.Name, err)
		}
	}
}
