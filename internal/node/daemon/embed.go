package daemon

import (
	"context"
	"os"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/node/opshttp"
)

// Embedded is a daemon that shares its operating system process with others, as in the whole-cluster simulation. It has
// the wiring that Run gives a daemon, except for what belongs to the process: signals, kernel timers, memory limits and
// the service manager. A room host can restart in place if its network is a [Machine].
type Embedded struct{ w *Wiring }

// Embed assembles a daemon on a network. The caller must call Run.
func Embed(p Process, network Network, log zerolog.Logger) (*Embedded, error) {
	w := &Wiring{Log: log, Metrics: metric.NewRegistry(), Network: network, embedded: true, hurry: make(chan struct{}),
		restarts: make(chan struct{}, 1)}
	if m, ok := network.(Machine); ok {
		if err := w.useMachine(m); err != nil {
			return nil, err
		}
	}
	var err error
	if w.Ops, err = opshttp.New(p.Ops, w.Log, w.Metrics); err != nil {
		return nil, err
	}
	ln, err := network.Listen(p.Ops.Addr)
	if err != nil {
		return nil, err
	}
	if err := w.assemble(p, ln); err != nil {
		return nil, w.close(err)
	}
	return &Embedded{w}, nil
}

// OwnsProcess reports whether the daemon has its process to itself, so that the process's figures are its own.
func (w *Wiring) OwnsProcess() bool { return !w.embedded }

// PID returns the ID of the daemon's process, or 0 if it is embedded.
func (w *Wiring) PID() int {
	if w.embedded {
		return 0
	}
	return os.Getpid()
}

// Run runs the daemon until a part fails or ctx is done. Canceling ctx acts like SIGTERM.
func (e *Embedded) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	e.w.stopSignals = &stopSignals{stopped: ctx, cancel: cancel}
	return e.w.close(e.w.Parts.Run(ctx))
}

// Hurry acts like a second SIGTERM. It may be called once.
func (e *Embedded) Hurry() { close(e.w.hurry) }

// Restart acts like SIGUSR2.
func (e *Embedded) Restart() { e.w.requestRestart() }

// Members returns the daemon's view of the cluster.
func (e *Embedded) Members() *directory.Members { return e.w.cluster.Members }

// Mesh returns the daemon's links.
func (e *Embedded) Mesh() *link.Mesh { return e.w.cluster.Mesh }

// Ready reports whether the daemon accepts new work.
func (e *Embedded) Ready() bool { return e.w.Ops.IsReady() }
