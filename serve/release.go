package serve

import (
	"cmp"
	"fmt"

	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/node/skew"
)

// checkRelease returns an error if a build's release of Limpet is too far from that of the hosts, or from that of this process
// and its gateway, which a reload does not replace.
func (srv *server) checkRelease(next build) error {
	from, fromKnown := version.ReleaseOf(srv.current.Limpet)
	to, toKnown := version.ReleaseOf(next.Limpet)
	if !fromKnown || !toKnown || from == to {
		return nil
	}
	side := skew.Side{Name: "build " + next.Version, Release: to}
	err := cmp.Or(
		skew.Check(skew.Side{Name: "the running build", Release: from}, side),
		skew.Check(skew.Side{Name: "the running server", Release: version.Current}, side))
	if err != nil {
		return withRestartAdvice(err)
	}
	return nil
}

func withRestartAdvice(err error) error {
	return fmt.Errorf("%w\na rollout does not upgrade the server's own process: restart it with each release, or install the new build", err)
}
