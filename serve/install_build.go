package serve

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/rollout"
)

// The service runs the installed executable without a canary. So install accepts only the build that the
// server already runs or that a restore has brought. If there is neither, it accepts one that was not rolled back, and
// passes a rehearsal. In a cluster, that rehearsal is the host's.

// checkSameBuild returns an error if this executable is not the build with the given ID.
func (v service) checkSameBuild(bs builds, id string) error {
	current, err := bs.open(id)
	if sameContents(current.program, self) {
		return nil
	}
	if err != nil {
		current.Version = id
	}
	keep := "an executable of that build"
	if sameContents(current.program, v.program()) {
		keep = v.program()
	}
	return fmt.Errorf("this would replace build %s with build %s, without a rehearsal or a canary\n"+
		"to change only the settings, run install with %s; to change the build, start the server and run limpet rollout "+
		"(or use --force to proceed anyway)", current.Version, version.Program(), keep)
}

// checkRestoredBuild returns an error if a restored backup speaks against this executable.
func checkRestoredBuild(bs builds) error {
	const anyway = " (or use --force to proceed anyway)"
	id := selfID()
	if restored := idOf(bs.restored()); restored != "" && restored != id {
		return fmt.Errorf("the restored server did not run build %s\nrun install with its build, %s, and deploy any other with limpet rollout"+anyway,
			version.Program(), bs.restored())
	}
	if bs.isRejected(id) {
		return fmt.Errorf("build %s was rolled back on the restored server\nrun install with the build that replaced it, or with a fix"+anyway,
			version.Program())
	}
	_, err := bs.record()
	return err
}

// acceptBuild keeps the service's start from rejecting what install has let pass.
func (v service) acceptBuild() error {
	return builds{dir: v.data}.link(acceptedLink, selfID())
}

// acceptBuildInHost does the same for the host of a cluster.
func (v service) acceptBuildInHost() {
	id := version.Identity{Name: version.Build(), Executable: version.Executable()}.ID()
	for i, n := range v.nodes {
		if n.role == hostRole {
			v.nodes[i].settings = append(n.settings, setting("accept-build", id))
		}
	}
}

// checkBuild returns an error if this executable must not run the service's rooms.
func (v service) checkBuild(ctx context.Context, s *settings, r reloadRequest, out io.Writer) error {
	if r.Force {
		v.acceptBuildInHost()
		return nil
	}
	bs := builds{dir: v.data, name: v.name}
	state, _ := v.data.ReadState() // there is none at first
	isMember := state.Joined && !absent(v.program()) && v.installed() != nil
	switch {
	case isMember && !sameContents(v.program(), self):
		return fmt.Errorf("this would replace %s without a canary\nto change only the settings, run install with that file; to "+
			"change the build, run its rollout command on every machine", v.program())
	case isMember: // the file may be a build that its host has refused
	case bs.linked(currentLink) != "":
		return v.checkSameBuild(bs, bs.linked(currentLink))
	default:
		if err := checkRestoredBuild(bs); err != nil {
			return err
		}
	}
	stored, _ := os.ReadDir(v.data.Path(datadir.Store))
	hasRooms := len(stored) > 0 || s.redis != ""
	hostRehearses := v.nodes != nil && len(r.Accept) == 0 // a host accepts no single findings
	if !hasRooms || hostRehearses {
		return nil
	}
	rehearsal := rollout.Rehearsal{Programs: programs{s, v.data}, To: rollout.Build{Name: version.Program(), Program: self}, OnlyLosses: isMember}
	err := rehearsal.Run(ctx, r.policy(), func(text string) { _, _ = fmt.Fprintln(out, text) })
	if err == nil {
		v.acceptBuildInHost()
	}
	return err
}
