package isolate

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"runtime"
	"sync"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/metric"
)

// Config configures a Supervisor.
type Config struct {
	Kind    string
	Parent  string   // the host's name
	Command []string // arguments, starting with the program name; the executable is always this one
	Env     func() []string
	Output  io.Writer // receives the child's stdout and stderr
	Dir     string    // for shared files; "" means the temporary directory
	// Link and Ops are the child's listening sockets. The host keeps them open, so that no node takes a refused
	// connection as proof of a crash before OnCrash has been called.
	Link, Ops        net.Listener
	Slots            int           // maximum number of rooms whose last call is recorded
	Memory           int64         // bytes; a child that uses more is killed; 0 means no limit
	HeartbeatTimeout time.Duration // a child that sends no heartbeat for this long is killed
	StopTimeout      time.Duration // time allowed for a graceful shutdown before the child is killed
	// OnCrash is called after each crash, before the restart. It is not called after a clean, requested shutdown.
	OnCrash func(ctx context.Context, d Exit)

	Log     zerolog.Logger
	Metrics *Metrics
}

// The states of a child.
const (
	StateStarting    = "starting"
	StateReady       = "ready"
	StateBusy        = "not ready" // running, but not accepting rooms
	StateDown        = "down"      // crashed, and waiting to be restarted
	StateQuarantined = "quarantined"
	StateStopped     = "stopped" // stopped deliberately
)

// State describes a child.
type State struct {
	Kind   string    `json:"kind"`
	State  string    `json:"state"`
	Node   string    `json:"node,omitempty"` // NAME#BOOT
	PID    int       `json:"pid,omitempty"`
	Ops    string    `json:"ops"`
	Memory int64     `json:"memory_bytes"`
	Deaths int       `json:"deaths"` // crashes since the host started
	Last   string    `json:"last_death,omitempty"`
	Until  time.Time `json:"until,omitzero"` // time of the next start
}

// Supervisor keeps a child running. Run may be called once; the other methods may be called concurrently.
type Supervisor struct {
	cfg           Config
	restartPolicy restartPolicy
	changed       chan struct{} // capacity 1; held or paused has changed

	mu     sync.Mutex
	held   bool          // no child may run; guarded by mu
	paused bool          // none may start; guarded by mu
	busy   chan struct{} // closed when runOnce has returned; nil while it does not run; guarded by mu
	state  State
	p      *process // nil while none runs; guarded by mu
}

// New returns a supervisor. Run starts the child.
func New(cfg Config) *Supervisor {
	s := &Supervisor{cfg: cfg, changed: make(chan struct{}, 1)}
	s.state = State{Kind: cfg.Kind, State: StateStarting, Ops: cfg.Ops.Addr().String()}
	return s
}

// State returns the child's current state.
func (s *Supervisor) State() State {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := s.state
	if s.p != nil {
		var ready bool
		st.PID, st.Memory = s.p.cmd.Process.Pid, s.p.memory()
		if st.Node, ready, _ = s.p.state(); ready {
			st.State = StateReady
		} else if st.Node != "" {
			st.State = StateBusy
		}
	}
	return st
}

// Ready returns nil if the child accepts rooms, and otherwise an error with its state.
func (s *Supervisor) Ready() error {
	if st := s.State(); st.State != StateReady {
		return fmt.Errorf("process of kind %s: %s", st.Kind, st.State)
	}
	return nil
}

// Hold stops the child and prevents restarts until Release. It returns once the child has exited and Config.OnCrash has
// returned.
func (s *Supervisor) Hold(ctx context.Context) error {
	busy := s.hold(true)
	if busy == nil {
		return nil
	}
	select {
	case <-busy:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("stop process of kind %s: %w", s.cfg.Kind, ctx.Err())
	}
}

// Release undoes Hold.
func (s *Supervisor) Release() { s.hold(false) }

func (s *Supervisor) hold(on bool) (busy <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held = on
	s.changeLocked()
	return s.busy
}

// Rest prevents restarts while on is true. A running child is not stopped.
func (s *Supervisor) Rest(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.paused = on
	s.changeLocked()
}

// changeLocked wakes Run after held or paused has changed.
func (s *Supervisor) changeLocked() {
	select {
	case s.changed <- struct{}{}:
	default:
	}
}

func (s *Supervisor) isHeld() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.held
}

// starts reports whether a child may start.
func (s *Supervisor) starts() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.held && !s.paused
}

// begin makes Hold wait until end is called. It returns false if no child may start.
func (s *Supervisor) begin() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.held || s.paused {
		return false
	}
	s.busy = make(chan struct{})
	return true
}

func (s *Supervisor) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.busy)
	s.busy = nil
}

// Run keeps the child running until ctx is done, and returns once the child has exited. Closing hurry sends a second
// SIGTERM to a child that is shutting down.
func (s *Supervisor) Run(ctx context.Context, hurry <-chan struct{}) error {
	// The kernel kills the child when the thread that started it exits. The thread is never unlocked, so it exits with
	// this goroutine.
	runtime.LockOSThread()
	defer s.cfg.Link.Close()
	defer s.cfg.Ops.Close()
	for ctx.Err() == nil {
		if !s.begin() {
			s.set(StateStopped, nil, time.Time{})
			select {
			case <-ctx.Done():
			case <-s.changed:
			}
			continue
		}
		s.runOnce(ctx, hurry)
		s.end()
	}
	s.set(StateStopped, nil, time.Time{})
	return nil
}

// runOnce runs one child until it exits, and waits until the next may start.
func (s *Supervisor) runOnce(ctx context.Context, hurry <-chan struct{}) {
	began := time.Now()
	p, err := s.start()
	var d Exit
	asked, well := false, false
	if err != nil {
		d = Exit{Why: "start", Detail: err.Error()}
	} else {
		s.set(StateStarting, p, time.Time{})
		s.cfg.Log.Info().Str("kind", s.cfg.Kind).Int("child", p.cmd.Process.Pid).Msg("isolated kind's process started")
		var killed string
		killed, asked = s.watch(ctx, p, hurry)
		if well = asked && killed == "" && p.exitedCleanly(); !well {
			d = p.death(killed)
		}
		s.set(StateDown, nil, time.Time{})
		p.close()
	}
	if well {
		s.cfg.Log.Info().Str("kind", s.cfg.Kind).Msg("isolated kind's process stopped")
		return
	}
	now := time.Now()
	s.cfg.Metrics.died(s.cfg.Kind, d)
	s.cfg.OnCrash(ctx, d)
	until, quarantined := s.restartPolicy.died(now, now.Sub(began), d.cause())
	s.mu.Lock()
	s.state.Deaths++
	s.state.Last = d.Why
	if d.Detail != "" {
		s.state.Last += ": " + d.Detail
	}
	s.mu.Unlock()
	state := StateDown
	switch {
	case asked: // the caller decides when the next one starts
		until = now
	case quarantined:
		state = StateQuarantined
	}
	s.set(state, nil, until)
	s.cfg.Log.Error().Str("kind", s.cfg.Kind).Str("why", d.Why).Str("detail", d.Detail).
		Interface("at_fault", rooms(d.Culprits)).
		Dur("again_in_ms", max(0, time.Until(until))).Bool("quarantined", quarantined).Bool("while_ending", asked).
		Msg("isolated kind's process crashed")
	if !asked {
		s.sleep(ctx, until)
	}
}

func rooms(culprits []Culprit) []string {
	names := []string{}
	for _, g := range culprits {
		names = append(names, g.Room)
	}
	return names
}

func (s *Supervisor) set(state string, p *process, until time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state.State, s.state.Until, s.p = state, until, p
	s.cfg.Metrics.up(s.cfg.Kind, p != nil)
}

func (s *Supervisor) sleep(ctx context.Context, until time.Time) {
	wait := time.NewTimer(time.Until(until))
	defer wait.Stop()
	for {
		select {
		case <-wait.C:
			return
		case <-ctx.Done():
			return
		case <-s.changed:
			if !s.starts() {
				return
			}
		}
	}
}

// watch waits for the child to exit. killed is the reason why the supervisor killed it, or "". asked reports whether a
// shutdown was requested.
func (s *Supervisor) watch(ctx context.Context, p *process, hurry <-chan struct{}) (killed string, asked bool) {
	tick := time.NewTicker(heartbeatInterval)
	defer tick.Stop()
	for {
		select {
		case <-p.done:
			return killed, false
		case <-ctx.Done():
			return cmp.Or(killed, s.stop(p, hurry)), true
		case <-s.changed:
			if s.isHeld() {
				return cmp.Or(killed, s.stop(p, hurry)), true
			}
		case <-tick.C:
			if killed == "" {
				killed = s.check(p)
			}
		}
	}
}

// textSlack is the resident memory allowed beyond the limit, for the program's code.
const textSlack = 64 << 20

// check kills a child that is unresponsive or exceeds its memory limit.
func (s *Supervisor) check(p *process) (killed string) {
	memory := p.memory()
	s.cfg.Metrics.uses(s.cfg.Kind, memory)
	now := time.Now()
	p.sampleCalls(now)
	switch silent := p.silence(now); {
	case silent > s.cfg.HeartbeatTimeout:
		s.cfg.Log.Error().Str("kind", s.cfg.Kind).Dur("silent_ms", silent).
			Msg("isolated kind's process is unresponsive: killing it")
		killed = "silence"
	case s.cfg.Memory > 0 && memory > s.cfg.Memory+textSlack && !p.crashing():
		if !p.aboveMemory { // take one more sample, to identify the call at fault
			p.aboveMemory = true
			return ""
		}
		s.cfg.Log.Error().Str("kind", s.cfg.Kind).Int64("bytes", memory).
			Msg("isolated kind's process exceeds its memory limit: killing it")
		killed = "memory"
	default:
		p.aboveMemory = false
		return ""
	}
	p.kill()
	return killed
}

// stop sends SIGTERM to a child, and kills it after Config.StopTimeout.
func (s *Supervisor) stop(p *process, hurry <-chan struct{}) (killed string) {
	p.cmd.Process.Signal(syscall.SIGTERM)
	tick := time.NewTicker(heartbeatInterval)
	defer tick.Stop()
	late := time.NewTimer(s.cfg.StopTimeout)
	defer late.Stop()
	for {
		select {
		case <-p.done:
			return ""
		case <-tick.C:
			p.sampleCalls(time.Now())
		case <-hurry:
			p.cmd.Process.Signal(syscall.SIGTERM)
			hurry = nil
		case <-late.C:
			s.cfg.Log.Error().Str("kind", s.cfg.Kind).Msg("isolated kind's process did not stop in time: killing it")
			p.kill()
			<-p.done
			return "overrun"
		}
	}
}

// Metrics holds the metrics of child processes. The methods of a nil Metrics do nothing.
type Metrics struct {
	running, memory *prometheus.GaugeVec
	deaths          *prometheus.CounterVec
}

// NewMetrics creates and registers the metrics of isolated kinds.
func NewMetrics(reg prometheus.Registerer, kinds ...string) *Metrics {
	m := &Metrics{
		running: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "limpet_isolated_running",
			Help: "1 while an isolated kind's process is running."}, []string{"kind"}),
		memory: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "limpet_isolated_memory_bytes",
			Help: "Resident memory of an isolated kind's process."}, []string{"kind"}),
		deaths: metric.Counters(prometheus.CounterOpts{Name: "limpet_isolated_deaths_total",
			Help: "Crashes of isolated kinds' processes, by reason and by whether a room is known to be at fault."},
			metric.By("kind", kinds...),
			metric.By("why", "start", "crash", "silence", "memory", "overrun", "killed", "ended"), metric.By("blamed", "true", "false")),
	}
	reg.MustRegister(m.running, m.memory, m.deaths)
	return m
}

func (m *Metrics) up(kind string, yes bool) {
	if m != nil {
		v := 0.0
		if yes {
			v = 1
		}
		m.running.WithLabelValues(kind).Set(v)
	}
}

func (m *Metrics) uses(kind string, bytes int64) {
	if m != nil {
		m.memory.WithLabelValues(kind).Set(float64(bytes))
	}
}

func (m *Metrics) died(kind string, d Exit) {
	if m != nil {
		m.deaths.WithLabelValues(kind, d.Why, fmt.Sprint(len(d.Culprits) > 0)).Inc()
	}
}
