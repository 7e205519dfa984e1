package sim

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/ops/judge"

	shipped "github.com/limpet-games/limpet/internal/ops/rollout"
)

// runRelease calls f with a bad release for two hosts with rooms. Afterwards both must run the good one again.
func runRelease(t *testing.T, supervised bool, bad flaw, f func(*script, *deploy)) {
	runScript(t, 2, func(s *script) {
		w := newRollouts(s.simulation, s.r).(*rollouts)
		s.programs.supervised = supervised
		s.serveKindsOf(w)
		ctx, stop := context.WithCancel(context.Background())
		defer stop()
		r := s.r.fork()
		s.background.Go(func() { w.run(ctx, r) })
		time.Sleep(baselineTime)
		d, end := w.begin(s.r, newRelease(1, bad))
		defer end()
		if !supervised {
			d.install(d.next)
		}
		f(s, d)
	})
}

func TestScriptedCrashInARollback(t *testing.T) {
	for name, supervised := range map[string]bool{"server": true, "cluster": false} {
		t.Run(name, func(t *testing.T) {
			runRelease(t, supervised, subtle, func(s *script, d *deploy) {
				s.must(shipped.Run(context.Background(), d.fleet(d.good, d.next), releasePolicy, func(string) {}))
				s.must(shipped.Undo(context.Background(), d.fleet(d.next, d.good), releasePolicy, func(line string) {
					if strings.HasPrefix(line, "host-1 restarted") {
						d.hosts[1].Replace()
						time.Sleep(500 * time.Millisecond)
					}
				}))
			})
		})
	}
}

// gappyTransport fails all requests until a time.
type gappyTransport struct {
	http.RoundTripper
	until time.Time
}

func (t *gappyTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if time.Now().Before(t.until) {
		return nil, errors.New("no route")
	}
	return t.RoundTripper.RoundTrip(r)
}

func TestScriptedShortSilenceHaltsNoRollout(t *testing.T) {
	runRelease(t, true, subtle, func(s *script, d *deploy) {
		fleet, transport := d.fleet(d.good, d.next).(*shipped.Server), &gappyTransport{RoundTripper: s.api.Transport}
		fleet.Admin.HTTP = &http.Client{Transport: transport}
		s.must(shipped.Run(context.Background(), fleet, releasePolicy, func(line string) {
			if strings.HasPrefix(line, "host-2 restarted") {
				transport.until = time.Now().Add(3 * time.Second)
			}
		}))
		s.must(shipped.Undo(context.Background(), d.fleet(d.next, d.good), releasePolicy, func(string) {}))
	})
}

func TestScriptedBadBuildsAreRolledBack(t *testing.T) {
	for name, supervised := range map[string]bool{"server": true, "cluster": false} {
		for _, bad := range []flaw{erring, crashing} {
			t.Run(name+"/"+string(bad), func(t *testing.T) {
				runRelease(t, supervised, bad, func(s *script, d *deploy) {
					err := shipped.Run(context.Background(), d.fleet(d.good, d.next), releasePolicy, func(string) {})
					if err == nil || (bad == erring && !slices.Contains(judge.Names(err), "errors:postbox")) {
						s.t.Errorf("the rollout has ended with: %v", err)
					}
				})
			})
		}
	}
}

func TestScriptedMishapsOfAnOperator(t *testing.T) {
	for name, supervised := range map[string]bool{"server": true, "cluster": false} {
		t.Run(name, func(t *testing.T) {
			runRelease(t, supervised, subtle, func(s *script, d *deploy) {
				if !supervised {
					d.forgetAHost()
					d.killInCanary()
				}
				canaries := 0
				s.must(shipped.Run(context.Background(), d.fleet(d.good, d.next), releasePolicy, func(line string) {
					if strings.Contains(line, "is the canary") {
						canaries++
						d.rollOutTwice()
					}
				}))
				d.checkEnd()
				if canaries != 1 {
					s.t.Errorf("%d canaries", canaries)
				}
				s.must(shipped.Undo(context.Background(), d.fleet(d.next, d.good), releasePolicy, func(string) {}))
			})
		})
	}
}
