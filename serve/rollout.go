package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/ops/rollout"
)

// reload checks a new executable, restarts the hosts in place with it, and then serves its pages. If a host fails, they
// all return to their previous builds.
func (srv *server) reload(ctx context.Context, r reloadRequest, executable io.Reader, out lines) error {
	next, err := srv.builds.add(ctx, &exactly{executable, r.Size}, srv.inUse()...)
	if err != nil {
		return srv.unchanged(err)
	}
	if err := srv.app.checkName(next.manifest, r.Force); err != nil {
		return srv.unchanged(err)
	}
	if next.id == srv.current.id && srv.hostsAreCurrent() {
		out.printf("build %s is already running", next.Version)
		return nil
	}
	reportCommits(out, srv.current, next)
	hosts, err := srv.fleetFor(next)
	if err != nil {
		return srv.unchanged(err)
	}
	if err := rollout.Run(ctx, hosts, r.policy(), rollout.Report(out)); err != nil || r.DryRun {
		return err
	}
	if srv.builds.leadsBack(next.id) {
		if err := srv.builds.reject(srv.current.id); err != nil {
			out.printf("warning: %v", unrecordedRollback(srv.current.ref(), err))
		}
	}
	srv.current = next
	if err := srv.builds.publish(next, srv.inUse()...); err != nil {
		return fmt.Errorf("the hosts run build %s, but its pages are not served: %w", next.Version, err)
	}
	srv.reportRunning(out)
	return nil
}

// checkName returns an error if a build is of another game.
func (a *app) checkName(m manifest, force bool) error {
	if m.Game != a.name && !force {
		return fmt.Errorf("the executable is the game %q, not %q (use --force to proceed anyway)", m.Game, a.name)
	}
	return nil
}

func reportCommits(out lines, all ...build) {
	for _, b := range slices.Compact(all) {
		if b.Commit != "" {
			out.printf("build %s: %s", b.Version, b.Commit)
		}
	}
}

// reportRunning ends a rollout. Whoever reads its line may start the next one at once, which then waits for the bookkeeping.
func (srv *server) reportRunning(out lines) {
	srv.reloading.Store(false)
	out.printf("build %s is running", srv.current.Version)
	if srv.current.Limpet != version.Limpet {
		out.printf("the gateway keeps Limpet %s until the server restarts; the hosts have %s", version.Limpet, srv.current.Limpet)
	}
}

// hostsAreCurrent reports whether all hosts have the current build.
func (srv *server) hostsAreCurrent() bool {
	return !slices.ContainsFunc(srv.hosts, func(h *node) bool { return h.build.id != srv.current.id })
}

// unchanged adds to an error that the reload had no effect.
func (srv *server) unchanged(err error) error { return rollout.Unchanged(err, srv.current.ref()) }

// exactly reads n bytes, and fails if there are fewer.
type exactly struct {
	r io.Reader
	n int64
}

func (e *exactly) Read(p []byte) (int, error) {
	if e.n <= 0 {
		return 0, io.EOF
	}
	n, err := e.r.Read(p[:min(int64(len(p)), e.n)])
	if e.n -= int64(n); errors.Is(err, io.EOF) && e.n > 0 {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}
