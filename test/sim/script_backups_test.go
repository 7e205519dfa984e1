package sim

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/backup/hosted"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
)

// The host that makes the backups dies, hangs or stops, at the worst moments of a backup, while rooms pay each other.
func TestScriptedBackupsChangeTheirHost(t *testing.T) {
	runScript(t, 3, func(s *script) {
		w, coins := newClusterBackups(s.simulation, s.r.fork()).(*clusterBackups), newPayments(s.simulation, s.r.fork())
		s.workloads = []workload{w, coins}
		for _, n := range s.nodes {
			s.start(n)
		}
		s.awaitReady()
		playing, stop := context.WithCancel(context.Background())
		defer stop()
		s.background.Go(func() { coins.run(playing, newRandom(1, "coins")) })

		var last remote.Manifest
		// strike lets a fault meet the next request for an object of a folder, and waits for another host's backup.
		strike := func(folder string, within time.Duration, fault func(*process)) *process {
			struck := make(chan *process, 1)
			w.mu.Lock()
			w.beforePut = func(p *process, object string) {
				if strings.HasPrefix(object, folder) && len(struck) == 0 {
					struck <- p
					fault(p)
				}
			}
			w.mu.Unlock()
			p := <-struck
			w.mu.Lock()
			w.beforePut = nil
			w.mu.Unlock()
			began := time.Now()
			if !eventually(within, func() bool {
				return w.head().Time.After(began) && !strings.HasSuffix(w.verifyHead(last).Server, p.node.name)
			}) {
				s.t.Fatalf("no other host has made a backup %v after the fault of %s: %+v", within, p.node.name, w.statuses())
			}
			last = w.verifyHead(last)
			w.checkClaim()
			return p
		}
		defer s.nodeFaults.begin()()
		defer s.delayFaults.begin()()
		takeover := hosted.Patience + 15*time.Second
		for _, folder := range []string{"data/", "backups/"} {
			s.start(strike(folder, takeover, (*process).kill).node)
			s.awaitReady()
		}

		// Its manifest arrives after those of its successor.
		hung := strike("backups/", takeover, func(p *process) { s.net.Pause(p.IP()) })
		s.net.Resume(hung.IP())
		time.Sleep(3 * backupInterval)
		w.checkClaim()

		stopped := strike("data/", hosted.Patience-time.Second, func(p *process) { p.stop() }) // it resigns
		<-stopped.ended
		s.start(stopped.node)
		s.awaitReady()

		time.Sleep(time.Minute)
		var h api.Health
		s.must(s.get(s.gateways[0], "/v1/health", &h))
		if head := w.head(); len(h.Problems) > 0 || head.Generation != 1 || time.Since(head.Time) > 2*backupInterval {
			s.t.Errorf("the newest backup is %s, and the problems are %s", head, mustJSON(h.Problems))
		}
		w.verifyHead(last)
	})
}

// A shard of the store loses its data, but not the one with the hosts' claim on the bucket.
func TestScriptedBackupsPauseAfterALoss(t *testing.T) {
	runScript(t, 2, func(s *script) {
		w := newClusterBackups(s.simulation, s.r.fork()).(*clusterBackups)
		s.workloads = []workload{w, newPayments(s.simulation, s.r.fork())}
		for _, n := range s.nodes {
			s.start(n)
		}
		s.awaitReady()
		time.Sleep(4 * backupInterval)
		defer s.nodeFaults.begin()()
		s.store.SetMark("without a shard")
		lost := time.Now()
		for _, n := range s.hosts { // each leader finds out for itself
			time.Sleep(time.Minute)
			s.current(n).kill()
			s.start(n)
		}
		time.Sleep(time.Minute)
		if head := w.head(); head.Time.IsZero() || head.Time.After(lost) {
			s.t.Errorf("the store has lost data at %v, and the newest backup is %s", lost, head)
		}
		w.verifyHead(remote.Manifest{})

		s.callNode(s.hosts[0], http.MethodPost, "/v1/accept-loss", "", "{}")
		if !eventually(3*backupInterval, func() bool { return w.head().Time.After(lost) }) {
			s.t.Errorf("no backup follows accept-loss: %+v", w.statuses())
		}
		w.verifyHead(remote.Manifest{})
	})
}
