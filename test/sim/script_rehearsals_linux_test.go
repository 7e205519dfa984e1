package sim

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
)

const storedVaults = 8 // so that a rehearsal takes as many seconds

// bank is a cluster of three hosts that rehearse new builds, with stored vaults, and a till that is in use.
type bank struct {
	*script
	*vaults
	good     release
	releases int
}

func runBank(t *testing.T, f func(*bank)) {
	runScript(t, 3, func(s *script) {
		b := &bank{script: s, vaults: new(vaults), good: newRelease(0, flawless)}
		s.rehearses, s.programs = true, &programs{s: s.simulation, first: b.good, supervised: true}
		s.nextBuild = nil // of a workload that the seed may have picked
		s.serveKindsOf(b.vaults)
		for i := range storedVaults {
			s.createRoom(fmt.Sprint("vault/", i))
			s.command(fmt.Sprint("vault/", i), "deposit")
		}
		s.createRoom("till/a")
		b.rest()
		f(b)
	})
}

// rest waits until the vaults are unloaded.
func (b *bank) rest() {
	time.Sleep(10 * time.Second)
	b.takeRehearsers("")
	b.idle.Store(true)
}

func (b *bank) newRelease(f flaw) release {
	b.releases++
	return newRelease(b.releases, f)
}

// deploy kills the processes of some hosts, and starts them with a release, as a service manager would.
func (b *bank) deploy(r release, hosts ...*node) {
	for _, n := range hosts {
		b.faultf("start %s with %s", n.name, r)
		b.programs.install(n, r)
		b.current(n).kill()
		b.start(n)
	}
}

func (b *bank) allReady(hosts []*node) bool {
	return !slices.ContainsFunc(hosts, func(n *node) bool { return !b.current(n).daemon.Ready() })
}

// wantReady checks that hosts get ready within a time, and how many processes have rehearsed their release.
func (b *bank) wantReady(hosts []*node, within time.Duration, least, most int) {
	b.t.Helper()
	r := b.current(hosts[0]).release
	if !eventually(within, func() bool { return b.allReady(hosts) }) {
		b.t.Fatalf("%s is not ready after %v: %s", r, within, b.readiness(hosts[0]))
	}
	if n := b.takeRehearsers(r); n < least || n > most {
		b.t.Errorf("%d processes have rehearsed %s, want %d to %d", n, r, least, most)
	}
}

func (b *bank) readiness(n *node) string {
	return b.callNode(n, http.MethodGet, "/readyz", "", "").body
}

// acceptID returns the ID with which a host's refusal says to accept its build.
func (b *bank) acceptID(n *node) string {
	return regexp.MustCompile(`LIMPET_ACCEPT_BUILD=(\w+)`).FindStringSubmatch(b.readiness(n))[1]
}

// reports reports whether ps has a problem or a hint whose detail contains a text.
func (b *bank) reports(code, text string) bool {
	var all api.Health
	if b.get(b.gateways[0], "/v1/health", &all) != nil {
		return false
	}
	return slices.ContainsFunc(slices.Concat(all.Problems, all.Hints), func(p api.Problem) bool {
		return p.Code == code && strings.Contains(p.Detail, text)
	})
}

// wantRefused checks that hosts come to name the lost field, and never get ready or run a room meanwhile.
func (b *bank) wantRefused(hosts []*node, field string) {
	b.t.Helper()
	isSilent := func(n *node) bool { return !strings.Contains(b.readiness(n), field) }
	refused := eventually(2*time.Minute, func() bool {
		for _, n := range hosts {
			if live, _ := b.liveRooms(n); len(live) > 0 || b.current(n).daemon.Ready() {
				b.t.Fatalf("%s takes rooms with %s", n.name, b.current(n).release)
			}
		}
		time.Sleep(100 * time.Millisecond)
		return !slices.ContainsFunc(hosts, isSilent) && b.reports("build_refused", field)
	})
	if !refused {
		b.t.Fatalf("the refusal is not reported: %s", b.readiness(hosts[0]))
	}
	b.takeRehearsers("") // the running build has loaded rooms too, for comparison
}

// useTill deposits in the till until stop is called. Every response must have all gems.
func (b *bank) useTill() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	r, done := b.r.fork(), make(chan struct{})
	go func() {
		defer close(done)
		for n := 1; r.pause(ctx, 200*time.Millisecond, 500*time.Millisecond); n++ {
			res := b.retry(r, http.MethodPost, commandPath("till/a"), fmt.Sprint(n), "deposit")
			if want := fmt.Sprintf(`{"Gold":%d,"Gems":%d}`, n, n); res.body != want {
				b.failf("till/a", "deposit %d was answered %s", n, res)
				return
			}
		}
	}()
	return func() { cancel(); <-done }
}

func (b *bank) wantVaults(want string) {
	b.t.Helper()
	b.idle.Store(false)
	for i := range storedVaults {
		if got := b.command(fmt.Sprint("vault/", i), "deposit"); got != want {
			b.t.Errorf("vault/%d has %s, want %s", i, got, want)
		}
	}
}

// disturb injects a fault into a rehearsal, and returns how many more processes may rehearse because of it.
func (b *bank) disturb(fault int, hosts []*node) (more int) {
	time.Sleep(b.r.between(time.Second, (storedVaults-2)*time.Second))
	switch n := pick(b.r, hosts); fault {
	case 1:
		b.deploy(b.current(n).release, hosts...)
		return 1
	case 2: // whichever rehearses, the other must finish
		for _, n := range hosts {
			b.pause(n, 15*time.Second)
		}
		return 1
	case 3:
		b.outage(b.r, 15*time.Second)
		return 1
	}
	return 0
}

// Hosts are replaced as by Kubernetes, with good and lossy builds in turn, while faults strike their rehearsals.
func TestScriptedHostsRehearseNewBuilds(t *testing.T) {
	runBank(t, func(b *bank) {
		stop := b.useTill()
		defer stop()
		first, last := b.hosts[:2], b.hosts[2:]
		for fault := range 4 {
			b.deploy(b.newRelease(gemless), first...)
			b.disturb(fault, first)
			b.wantRefused(first, "State.Gems")
			b.deploy(b.good, first...) // a rollback
			b.wantReady(first, 4*time.Second, 0, 0)

			b.good = b.newRelease(flawless)
			b.deploy(b.good, first...)
			if !eventually(storedVaults*time.Second, func() bool { return b.reports("build_rehearsing", "stored rooms so far") }) {
				b.t.Error("the rehearsal is not reported")
			}
			more := b.disturb(fault, first)
			b.wantReady(first, time.Minute, 1, 1+more)
			b.deploy(b.good, last...) // like a scale-up
			b.wantReady(last, 4*time.Second, 0, 0)
		}
		b.wantVaults(`{"Gold":2,"Gems":2}`)
	})
}

func TestScriptedAnotherHostFinishesARehearsal(t *testing.T) {
	runBank(t, func(b *bank) {
		next := b.newRelease(flawless)
		b.deploy(next, b.hosts[0])
		time.Sleep(2 * time.Second)
		b.deploy(next, b.hosts[1])
		time.Sleep(2 * time.Second)
		b.current(b.hosts[0]).kill()
		b.wantReady(b.hosts[1:2], 30*time.Second, 2, 2)
		b.start(b.hosts[0])
		b.wantReady(b.hosts[:1], 4*time.Second, 0, 0)
	})
}

func TestScriptedOneSettingRunsARefusedBuild(t *testing.T) {
	runBank(t, func(b *bank) {
		lossy := b.newRelease(gemless)
		b.deploy(lossy, b.hosts...)
		b.wantRefused(b.hosts, "State.Gems")
		if !eventually(10*time.Second, func() bool { return b.reports("kind_without_host", "vault") }) {
			b.t.Error("nobody is told that no host runs")
		}
		b.hostFlags = []string{"--accept-build", b.acceptID(b.hosts[0])}
		b.deploy(lossy, b.hosts[0])
		b.wantReady(b.hosts, 4*time.Second, 0, 0) // the others follow
		b.wantVaults(`{"Gold":2}`)
	})
}

// A rollback that loses a field waits for consent. The rooms then keep that field, which the running build lacks too.
func TestScriptedRollbackBlocksNoFix(t *testing.T) {
	runBank(t, func(b *bank) {
		b.deploy(b.newRelease(richer), b.hosts...)
		b.wantReady(b.hosts, time.Minute, 1, 1)
		b.wantVaults(`{"Gold":2,"Gems":2,"Pearls":1}`)
		b.rest()
		b.deploy(b.good, b.hosts...)
		b.wantRefused(b.hosts, "State.Pearls")
		b.hostFlags = []string{"--accept-build", b.acceptID(b.hosts[0])}
		b.deploy(b.good, b.hosts...)
		b.wantReady(b.hosts, 4*time.Second, 0, 0)
		time.Sleep(propagationTime)

		b.deploy(b.newRelease(gemless), b.hosts[0])
		b.wantRefused(b.hosts[:1], "State.Gems")
		if text := b.readiness(b.hosts[0]); strings.Contains(text, "Pearls") {
			b.t.Errorf("the refusal has a loss of the running build: %s", text)
		}
		b.deploy(b.newRelease(flawless), b.hosts[0])
		b.wantReady(b.hosts[:1], time.Minute, 1, 1)
		b.programs.install(b.hosts[1], b.newRelease(flawless))
		if report := b.restartInPlace(b.r, b.hosts[1], loadProgram); report.Error != "" {
			b.t.Errorf("the restart in place is refused: %s", report.Error)
		}
	})
}

func TestScriptedHostRehearsesBeforeItRestartsInPlace(t *testing.T) {
	runBank(t, func(b *bank) {
		stop := b.useTill()
		defer stop()
		n := b.hosts[0]
		b.programs.install(n, b.newRelease(gemless))
		if report := b.restartInPlace(b.r, n, loadProgram); !strings.Contains(report.Error, "State.Gems") {
			b.t.Fatalf("the restart has ended with %+v", report)
		}
		time.Sleep(2 * time.Second)
		if !b.current(n).daemon.Ready() || !b.reports("build_refused", "it is installed") {
			b.t.Error("the host does not serve, or does not report the installed build")
		}
		b.good = b.newRelease(flawless)
		for _, n := range b.hosts {
			b.programs.install(n, b.good)
			b.deployTo(b.r, n)
		}
		b.wantReady(b.hosts, time.Second, 1, 1)
		if b.reports("build_refused", "") {
			b.t.Error("the refusal outlasts its build")
		}
		b.wantVaults(`{"Gold":2,"Gems":2}`)
	})
}

// An old host that restarts in the middle of a rollout changes nothing, whatever the new build has stored.
func TestScriptedRestartDuringARolloutIsNoRollback(t *testing.T) {
	runBank(t, func(b *bank) {
		b.deploy(b.newRelease(richer), b.hosts[0])
		b.wantReady(b.hosts[:1], time.Minute, 1, 1)
		b.idle.Store(false)
		b.command("till/a", "deposit")
		b.moveTo("till/a", b.hosts[0])
		b.command("till/a", "deposit")
		b.deploy(b.good, b.hosts[1])
		b.wantReady(b.hosts[1:2], 10*time.Second, 0, 0)
	})
}
