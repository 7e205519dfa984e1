package host

import (
	"fmt"
	"sync/atomic"

	"github.com/limpet-games/limpet/internal/base/clientversion"
	"github.com/limpet-games/limpet/internal/node/daemon"
)

// ClientVersions describes the clients of a build. A version consists of numbers, such as 7, 1.4.0 or v2.0.0-beta.1.
// Each field takes effect once all hosts and pages have it, and a rollback undoes it.
//
// A client can lie about its version, so rooms must still validate inputs. Bots report the version "tool", which is always
// accepted.
type ClientVersions struct {
	// Current is the version that limpet build and limpet types give to clients. Older clients are told of the update. The
	// default is the build's latest Git tag, or Minimum if that is higher.
	Current string
	// Minimum is the oldest version that may play. Older clients, and those that report no version, are disconnected with
	// the error "outdated". By default all may play.
	Minimum string
}

var clientVersions atomic.Pointer[ClientVersions]

// SetClientVersions declares the versions of the game's clients. Call it before [Main], which exits with status 2 if
// they are invalid.
func SetClientVersions(v ClientVersions) { clientVersions.Store(&v) }

// declaredClients returns the argument of SetClientVersions.
func declaredClients() (r clientversion.Release, err error) {
	if v := clientVersions.Load(); v != nil {
		r.Current, r.Minimum = v.Current, v.Minimum
	}
	if err := r.Check(); err != nil {
		return r, fmt.Errorf("host.SetClientVersions: %w", err)
	}
	return r, nil
}

// announceClients tells gateways the versions. A simulated network may name them, so that one program can stand for
// several builds.
func announceClients(cluster *daemon.Cluster, network daemon.Network) error {
	if simulated, ok := network.(interface{ Clients() clientversion.Release }); ok {
		return cluster.Members.SetClients(simulated.Clients())
	}
	r, err := declaredClients()
	if err != nil {
		return err
	}
	return cluster.Members.SetClients(r)
}
