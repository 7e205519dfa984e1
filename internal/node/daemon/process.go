package daemon

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/node/undo"
)

// Process describes a program to Run.
type Process struct {
	Program, Node    string
	Cluster, UndoDir string   // as in ClusterFlags
	Kinds            []string // that a room host serves, for the log
	Log              LogFlags
	Ops              opshttp.Flags
	// OpsListener, if set, is used instead of listening on Ops.Addr.
	OpsListener func() (net.Listener, error)
	// Wire assembles the process's parts. It returns a BadSetting error for an invalid setting.
	Wire func(*Wiring) error
}

// Wiring holds what the parts of a process share.
type Wiring struct {
	Log     zerolog.Logger
	Metrics *metric.Registry
	Network Network
	Ops     *opshttp.Server
	Parts   Parts
	Alarms  *timer.Clock // running from before the first part starts until the last has stopped

	// Inherited is the predecessor's state after a handover, and otherwise nil.
	Inherited *Inheritance
	// Builds keeps the previous build. It is nil in a process that keeps none.
	Builds *undo.Keeper

	embedded     bool     // see Embed
	machine      Machine  // nil unless an embedded daemon has one
	cluster      *Cluster // once it is open
	level        *logLevel
	opsListener  net.Listener
	opsAddr      string
	closers      []func() error
	checks       []func(trial *Wiring) error // run before a handover
	rollsBack    bool                        // of the Target of the handover that was prepared last
	hurry        chan struct{}               // nil unless a part has called Hurry
	hurried      bool
	stopSignals  *stopSignals
	restarts     chan struct{} // capacity 1
	readyTimeout time.Duration // see reportToSystemd
}

// readyTimeout is the value of Wiring.readyTimeout outside tests.
const readyTimeout = 10 * time.Second

// Restarts returns a channel that receives a value at each SIGUSR2, the signal for a handover. If no part receives from
// it, a warning is logged.
func (w *Wiring) Restarts() <-chan struct{} { return w.restarts }

// Hurry returns a channel that is closed at the second stop signal, for a part whose graceful shutdown is slow. The
// process then exits immediately at the third signal instead of the second. Call it from Process.Wire.
func (w *Wiring) Hurry() <-chan struct{} {
	if w.hurry == nil {
		w.hurry = make(chan struct{})
	}
	return w.hurry
}

// repeatedStop handles each stop signal after the first.
func (w *Wiring) repeatedStop() {
	if w.hurry == nil || w.hurried {
		os.Exit(1)
	}
	w.hurried = true
	close(w.hurry)
}

// Defer adds a function to call after all parts have stopped. Such functions run in reverse order.
func (w *Wiring) Defer(close func() error) { w.closers = append(w.closers, close) }

// OpenCluster calls the function OpenCluster with the process's log, metrics, network and inheritance.
func (w *Wiring) OpenCluster(settings ClusterFlags, self Self) (*Cluster, error) {
	self.Ops, self.Inherited, self.Log, self.Metrics, self.Alarms = w.opsAddr, w.Inherited, w.Log, w.Metrics, w.Alarms
	self.Network = w.Network
	w.CheckBeforeRestart(func(trial *Wiring) error {
		keys, err := settings.keys(trial.Log)
		if err == nil {
			_, err = settings.identity(keys, Self{Role: self.Role, Log: trial.Log, Metrics: trial.Metrics})
		}
		return err
	})
	var err error
	w.cluster, err = OpenCluster(settings, self)
	return w.cluster, err
}

type badSetting struct{ error }

func (b badSetting) Unwrap() error { return b.error }

// BadSetting marks an error as caused by an invalid setting, so that Run returns flags.ExitUsage.
func BadSetting(err error) error { return badSetting{err} }

// unlessRunning handles the error of a setting that earlier releases have accepted. It ends a fresh start. A node that restarts in
// place keeps its arguments and can't return to its last process, so it only warns, as does an isolated kind that it starts.
func unlessRunning(err error, running bool, log zerolog.Logger) error {
	if err != nil && running {
		log.Warn().Err(err).Msg("this setting will be rejected at the next start")
		return nil
	}
	return err
}

// Run runs a process until a signal or a failure stops it, and returns its exit status.
func Run(f *flags.Set, p Process) int {
	level := p.Log.openLog(f, p.Program, p.Node)
	defer level.listen()()
	w := &Wiring{Log: level.log, level: level, Metrics: NewRegistry(p.Program), Network: systemNetwork{},
		restarts: make(chan struct{}, 1), readyTimeout: readyTimeout}
	w.openBuilds(p)
	stopSignals, stop := notifyStop(context.Background(), w.repeatedStop)
	w.stopSignals = stopSignals
	defer stop()
	defer w.handleRestartSignal()()
	err := w.prepare(p)
	if err == nil {
		line := w.Log.Info()
		if len(p.Kinds) > 0 {
			line = line.Strs("kinds", p.Kinds)
		}
		line.Str("version", version.Program()).Str("go", runtime.Version()).Int("pid", os.Getpid()).
			Str("ops", w.opsAddr).Interface("settings", f.Given()).Msg("starting")
	}
	f.LogStrays(w.Log) // also if startup failed: a misspelled variable may be the cause
	if err == nil {
		err = w.Parts.Run(stopSignals.stopped)
	}
	err = w.close(err)
	var bad badSetting
	switch {
	case errors.As(err, &bad):
		return f.Bad(bad)
	case err != nil:
		w.Log.Error().Err(err).Msg("exiting after a failure")
		return 1
	}
	w.Log.Info().Msg("ended")
	return 0
}

// close calls the functions given to Defer, and joins their errors to err.
func (w *Wiring) close(err error) error {
	for _, close := range slices.Backward(w.closers) {
		err = errors.Join(err, close())
	}
	return err
}

func (w *Wiring) prepare(p Process) (err error) {
	if w.Ops, err = opshttp.New(p.Ops, w.Log, w.Metrics); err != nil {
		return BadSetting(err)
	}
	w.CheckBeforeRestart(func(trial *Wiring) error {
		_, err := opshttp.New(p.Ops, trial.Log, trial.Metrics)
		return err
	})
	w.level.serve(w.Ops)
	if w.Inherited, err = inherit(); err != nil {
		return err
	}
	if err := unlessRunning(p.Ops.CheckHosts(), w.Inherited != nil || p.OpsListener != nil, w.Log); err != nil {
		return BadSetting(err)
	}
	var ln net.Listener
	switch {
	case w.Inherited != nil:
		ln, err = InheritedListener(w.Inherited.Ops)
	case p.OpsListener != nil:
		ln, err = p.OpsListener()
	default:
		ln, err = w.Network.Listen(p.Ops.Addr)
	}
	if err != nil {
		return fmt.Errorf("listen for operations: %w", err)
	}
	limitMemory(w.Log, os.DirFS("/"))
	if w.Alarms, err = timer.NewClock(); err != nil {
		ln.Close()
		return err
	}
	machine, _ := os.Hostname() // machines without one share a phase
	timer.SetMachine(machine)
	w.Parts.Add("watchdog", feedWatchdog)
	w.Parts.Add("timers", w.Alarms.Run)
	w.Parts.Add("idle garbage collection", collectWhenIdle)
	if err := w.assemble(p, ln); err != nil {
		return err
	}
	w.Parts.Add("service manager", w.reportToSystemd)
	return nil
}

// assemble adds the operations listener and the daemon's own parts.
func (w *Wiring) assemble(p Process, ln net.Listener) error {
	w.opsListener, w.opsAddr = ln, ln.Addr().String()
	w.Parts.Add("operations", func(ctx context.Context) error { return w.Ops.Run(ctx, ln) })
	if err := p.Wire(w); err != nil {
		ln.Close()
		return err
	}
	return nil
}

// handleRestartSignal handles SIGUSR2, which would otherwise terminate the process.
func (w *Wiring) handleRestartSignal() (stop func()) {
	signals, done := make(chan os.Signal, 1), make(chan struct{})
	notifyRestart(signals)
	go func() {
		defer close(done)
		for range signals {
			w.requestRestart()
		}
	}()
	return func() {
		signal.Stop(signals)
		close(signals)
		<-done
	}
}

func (w *Wiring) requestRestart() {
	select {
	case w.restarts <- struct{}{}:
	default:
		w.Log.Warn().Msg("SIGUSR2 ignored: a handover is already in progress, or this program does not support it")
	}
}
