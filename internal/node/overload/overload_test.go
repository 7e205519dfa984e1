package overload

import (
	"context"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/pressure"
)

// machine is one core that a gateway and a host share.
type machine struct {
	gate  *Gate
	pacer Pacer
	scans []time.Duration // how long each long job has worked in the last step
	last  Player

	perPlayer float64       // share of the core
	perJoin   time.Duration // CPU time
	counted   int           // players at the last step
	joining   time.Duration // work for joins that is still to be done

	share        float64 // of the core, which the processes can get
	byHypervisor bool    // it takes the rest, and not other programs

	mu             sync.Mutex
	stolen, queued time.Duration // of each process
	used           time.Duration // by each process
	extra          float64       // cores that the processes use for other things
	lag            time.Duration // of the host

	storeDown atomic.Bool
}

const jobCost = time.Millisecond

func (m *machine) newPlayer() Player {
	m.last++
	return m.last
}

func (m *machine) set(extra float64, lag time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.extra, m.lag = extra, lag
}

func (m *machine) read() pressure.CPU {
	m.mu.Lock()
	defer m.mu.Unlock()
	return pressure.CPU{Used: m.used, Stolen: m.stolen, Queued: m.queued, Procs: 1, Pool: "machine", Cores: 1}
}

func (m *machine) awaitTurn(context.Context) {
	m.mu.Lock()
	lag := m.lag
	m.mu.Unlock()
	time.Sleep(lag)
}

// outcome describes a period of a run.
type outcome struct {
	rejected, jobs int
	cpu            float64 // mean
}

// run lets time pass, while so many players per second try to join and any number of jobs may wait.
func (m *machine) run(d time.Duration, joins int, backlog bool) (o outcome) {
	const step = 20 * time.Millisecond
	for range d / step {
		for range joins / int(time.Second/step) {
			if in, wait := m.gate.Try(m.newPlayer(), Anybody); !in && !wait {
				o.rejected++
			}
		}
		jobs := 0
		if backlog {
			jobs = m.pacer.Allowed(time.Now(), 64)
			m.pacer.Started(jobs)
		}
		scanned := 0.0
		for i, worked := range m.scans {
			m.scans[i] = step * worked / (worked + m.pacer.Rest(time.Now(), worked))
			scanned += float64(m.scans[i]) / float64(step)
		}
		m.mu.Lock()
		players := m.gate.Status().Players
		cpu := min(1, float64(players)*m.perPlayer+m.extra+scanned+float64(time.Duration(jobs)*jobCost)/float64(step))
		m.joining, m.counted = m.joining+time.Duration(max(0, players-m.counted))*m.perJoin, players
		joined := min(m.joining, time.Duration((1-cpu)*float64(step)))
		m.joining, cpu = m.joining-joined, min(1, cpu+float64(joined)/float64(step))
		if cpu > m.share {
			cpu, m.lag = m.share, 80*time.Millisecond
			if withheld := time.Duration((1 - cpu) * float64(step) / 2); m.byHypervisor {
				m.stolen += withheld
			} else {
				m.queued += withheld
			}
		}
		m.used += time.Duration(cpu * float64(step) / 2)
		m.mu.Unlock()
		o.jobs, o.cpu = o.jobs+jobs, o.cpu+cpu/float64(d/step)
		time.Sleep(step)
	}
	return o
}

func onMachine(t *testing.T, players int, f func(*machine)) {
	onNewMachine(t, players, 0.8, func(m *machine) {
		m.run(10*time.Second, 0, false)
		f(m)
	})
}

func onNewMachine(t *testing.T, players int, limit float64, f func(*machine)) {
	synctest.Test(t, func(t *testing.T) {
		m := &machine{gate: NewGate(), share: 1, perPlayer: 0.001}
		for range players {
			m.gate.Enter(m.newPlayer(), Anybody)
		}
		meter := &Meter{
			Gate: m.gate, Limit: limit, Own: m.read,
			View: func() *directory.View { return &directory.View{Hosts: []*directory.Node{{ID: "host#1"}}} },
			Call: func(ctx context.Context, _, _ string, _ uint8, body []byte) ([]byte, error) {
				return Host{m.read, m.storeDown.Load, m.awaitTurn, &m.pacer}.handle(ctx, nil, body)
			},
		}
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		wg.Go(func() { _ = meter.Run(ctx) })
		defer wg.Wait()
		defer cancel()
		f(m)
	})
}

func TestLaunchFillsTheMachineToItsLimit(t *testing.T) {
	onMachine(t, 0, func(m *machine) {
		for _, d := range []time.Duration{15 * time.Second, time.Minute} {
			o := m.run(d, 5000, false)
			if n := m.gate.Status().Players; n < 750 || n > 830 || o.rejected == 0 {
				t.Errorf("%d players are in and %d were rejected, want about 800 in", n, o.rejected)
			}
		}
		for _, p := range slices.Collect(maps.Keys(m.gate.connections))[:100] {
			m.gate.Leave(p)
		}
		if m.run(10*time.Second, 50, false); m.gate.Status().Players < 770 {
			t.Errorf("free places are not filled: %+v", m.gate.Status())
		}
	})
}

func TestCostlyJoinsDoNotMakeAMachineSeemFull(t *testing.T) {
	onMachine(t, 0, func(m *machine) {
		m.perPlayer, m.perJoin = 0.0005, 6*time.Millisecond
		waits := make([]time.Duration, 600)
		var wg sync.WaitGroup
		for i := range waits {
			p, began := m.newPlayer(), time.Now()
			wg.Go(func() {
				if in, wait := m.gate.Try(p, Anybody); !in && (!wait || !m.gate.Wait(context.Background(), p, Anybody)) {
					t.Errorf("player %d is rejected", p)
				}
				waits[i] = time.Since(began)
			})
			if i%2 == 1 { // 100 per second
				m.run(20*time.Millisecond, 0, false)
			}
		}
		m.run(maxWait, 0, false)
		wg.Wait()
		if longest := slices.Max(waits); longest > 4*interval { // it is five or more if joins count as a lasting cost
			t.Errorf("players waited for up to %v", longest)
		}
	})
}

func TestRushDoesNotOverfillAMachine(t *testing.T) {
	for _, fit := range []int{100, 200, 400, 900} {
		for _, perJoin := range []time.Duration{0, time.Millisecond, 6 * time.Millisecond, 20 * time.Millisecond} {
			for _, rate := range []int{50, 100, 500} {
				onMachine(t, 0, func(m *machine) {
					m.perPlayer, m.perJoin = 0.8/float64(fit), perJoin
					m.run(2*time.Minute, rate, false)
					if n := m.gate.Status().Players; n < fit*9/10 || n > fit*11/10 {
						t.Errorf("%d players fit, and %d are in (%d joins of %v per second)", fit, n, rate, perJoin)
					}
				})
			}
		}
	}
}

func TestOutageNeitherAddsNorRemovesPlaces(t *testing.T) {
	for name, outage := range map[string]func(*machine){
		"store": func(m *machine) { m.storeDown.Store(true) },
		"hosts": func(m *machine) { m.gate.ReportHostless(m.gate.Status().Players) },
	} {
		for _, players := range []int{300, 800} {
			onMachine(t, players, func(m *machine) {
				before := m.gate.Status().Capacity
				m.perPlayer = 0
				for range 300 {
					outage(m)
					m.run(200*time.Millisecond, 100, false)
				}
				if n := m.gate.Status().Players; n != before {
					t.Errorf("%s: %d players are in, and there were %d places", name, n, before)
				}
				m.storeDown.Store(false)
				m.perPlayer = 0.001
				m.run(20*time.Second, 100, false)
				if n := m.gate.Status().Players; n < 750 || n > 830 {
					t.Errorf("%s: %d players are in afterwards, want about 800", name, n)
				}
			})
		}
	}
}

func TestRestartedGatewayStaysFull(t *testing.T) {
	for _, players := range []int{35, 100, 800} {
		onNewMachine(t, players, 0.8, func(m *machine) {
			m.perPlayer = 0.8 / float64(players)
			if m.run(20*time.Second, 500, false); m.gate.Status().Players > players*11/10 {
				t.Errorf("%d players fit: %+v", players, m.gate.Status())
			}
		})
	}
}

func TestLowLimitIsApproachedInSmallSteps(t *testing.T) {
	onNewMachine(t, 0, 0.15, func(m *machine) {
		m.perPlayer = 0.15 / 40
		m.run(10*time.Second, 0, false)
		if m.run(20*time.Second, 500, false); m.gate.Status().Players > 44 {
			t.Errorf("40 players fit: %+v", m.gate.Status())
		}
	})
}

func TestHostLoadIncludesWhatGatewaysReport(t *testing.T) {
	onMachine(t, 400, func(m *machine) {
		told, alone := HostLoad(m.read, &m.pacer), HostLoad(m.read, new(Pacer))
		alone()
		m.run(time.Second, 0, false)
		if told, alone := told(), alone(); math.Abs(told-0.5) > 0.03 || math.Abs(alone-0.2) > 0.01 {
			t.Errorf("the load is %.2f with reports and %.2f without, want 0.5 and 0.2", told, alone)
		}
	})
}

func TestHostThatNoGatewayAsksFollowsItsOwnLoad(t *testing.T) {
	var asked, unasked Pacer
	now := time.Now()
	asked.report(now, 0)
	now = now.Add(interval)
	for p, slow := range map[*Pacer]bool{&asked: false, &unasked: true} {
		p.Follow(now, 1)
		jobs, rest := p.Allowed(now, 10), p.Rest(now, time.Second)
		if (jobs < 10) != slow || (rest > time.Second) != slow {
			t.Errorf("slow is %v, but %d jobs start, and a second of work is followed by %v of rest", slow, jobs, rest)
		}
	}
}

func TestOnlyALastingShortageRejectsPlayers(t *testing.T) {
	for _, tc := range []struct {
		name     string
		extra    float64
		lag, d   time.Duration
		rejected bool
	}{
		{"stall", 0, 300 * time.Millisecond, time.Second, false},
		{"rollout", 1, 10 * time.Millisecond, 5 * time.Second, false},
		{"neighbor that leaves enough", 0, 5 * time.Millisecond, time.Minute, false},
		{"neighbor that does not", 0, 60 * time.Millisecond, 5 * time.Second, true},
		{"costlier game", 0.6, 0, 10 * time.Second, true},
	} {
		onMachine(t, 300, func(m *machine) {
			m.set(tc.extra, tc.lag)
			m.run(tc.d, 0, false)
			if o := m.run(time.Second, 50, false); (o.rejected > 0) != tc.rejected || !tc.rejected && m.gate.Status().Players != 350 {
				t.Errorf("%s: %d were rejected; %+v", tc.name, o.rejected, m.gate.Status())
			}
			m.set(0, 0)
			m.run(3*time.Second, 0, false)
			if in, _ := m.gate.Try(m.newPlayer(), Anybody); !in {
				t.Errorf("%s: nobody is admitted afterwards", tc.name)
			}
		})
	}
}

func TestFewAreAdmittedWhileHostsAreNearlyStarved(t *testing.T) {
	onMachine(t, 300, func(m *machine) {
		m.set(0, starvedLag*9/10)
		m.run(15*time.Second, 0, false)
		if m.run(time.Second, 500, false); m.gate.Status().Players > 310 {
			t.Errorf("%+v", m.gate.Status())
		}
	})
}

func TestBackgroundWorkYieldsToPlayers(t *testing.T) {
	onMachine(t, 200, func(m *machine) {
		if o := m.run(time.Minute, 0, true); o.cpu < 0.5 || o.cpu > 0.72 {
			t.Errorf("beside few players: %+v", o)
		}
		if o := m.run(8*time.Second, 50, true); o.rejected > 0 {
			t.Errorf("while players join: %+v, %+v", o, m.gate.Status())
		}
		m.run(time.Minute, 50, true)
		if o := m.run(10*time.Second, 50, true); o.jobs < 9*minRate || o.jobs > 11*minRate || m.gate.Status().Players < 740 {
			t.Errorf("on a full machine: %+v, %+v", o, m.gate.Status())
		}
	})
}

func TestScansYieldToPlayers(t *testing.T) {
	for _, scans := range []int{1, 3} {
		onMachine(t, 200, func(m *machine) {
			m.scans = slices.Repeat([]time.Duration{time.Millisecond}, scans)
			if o := m.run(time.Minute, 0, false); o.cpu < 0.6 || o.cpu > 0.72 {
				t.Errorf("%d scans beside few players: %+v", scans, o)
			}
			if o := m.run(8*time.Second, 50, false); o.rejected > 0 {
				t.Errorf("%d scans while players join: %+v, %+v", scans, o, m.gate.Status())
			}
			if m.run(time.Minute, 50, false); m.gate.Status().Players < 750-scans*int(1000*minShare) {
				t.Errorf("%d scans on a full machine: %+v", scans, m.gate.Status())
			}
		})
	}
}

func TestThrottledMachineAdmitsThoseWhoFit(t *testing.T) {
	for _, byHypervisor := range []bool{false, true} {
		for _, share := range []float64{0.06, 0.1, 0.2, 0.5} {
			onMachine(t, 0, func(m *machine) {
				m.share, m.byHypervisor = share, byHypervisor
				o := m.run(time.Minute, 50, false)
				// Nothing shows the limit until it is exceeded, and the players of the next seconds get in.
				if n, fit := m.gate.Status().Players, int(1000*share); n < fit || n > fit+150 || o.rejected == 0 {
					t.Errorf("%d players fit, and %d are in (by the hypervisor: %t)", fit, n, byHypervisor)
				}
			})
		}
	}
}

func TestSlowNetworkRejectsNobodyOnAnIdleMachine(t *testing.T) {
	onMachine(t, 50, func(m *machine) {
		m.set(0, 100*time.Millisecond)
		m.run(time.Minute, 0, false)
		if o := m.run(time.Second, 50, false); o.rejected > 0 {
			t.Errorf("%d were rejected; %+v", o.rejected, m.gate.Status())
		}
	})
}
