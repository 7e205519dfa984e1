package skew

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/cluster/link"
	"github.com/limpet-games/limpet/internal/sys/version"
	"github.com/limpet-games/limpet/wire"
)

// Nodes up to 0.12.0 neither announce their release nor check that of their next program. This file does both for them.

// lastSilent is the last such release.
const lastSilent version.Release = 12

const (
	// callSince012 is the directory's search for seats, which hosts have known since 0.12.0. They reject an empty one.
	// Gateways of 0.12.0 have no call of their own, so all silent ones count as that release.
	callSince012 uint8 = 0x1f
	probeTimeout       = time.Second
)

// probe finds the release of a host that announces none. It returns false if the host has not responded.
func probe(ctx context.Context, mesh *link.Mesh, n *directory.Node) (_ Side, responded bool) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	_, err := mesh.Call(ctx, string(n.ID), n.Link, callSince012, nil)
	if link.NoSuchCall(err) {
		return Side{Name: n.ID.Name(), Release: lastSilent - 1, OrEarlier: true}, true
	}
	_, rejected := errors.AsType[*wire.Error](err)
	return Side{Name: n.ID.Name(), Release: lastSilent}, err == nil || rejected
}

// CheckParent returns an error if this program was started by an earlier build of itself, of a release from which it must not
// take over. The commands with which a node or a server examines its next program call it. words are as in OfProgram.
func CheckParent(ctx context.Context, name string, words []string) error {
	parent := fmt.Sprintf("/proc/%d/", os.Getppid())
	commandLine, err := os.ReadFile(parent + "cmdline")
	if err != nil || underDev() { // only Linux restarts in place
		return nil
	}
	program, _, _ := strings.Cut(string(commandLine), "\x00")
	file, _ := os.Readlink(parent + "exe") // serve runs a copy with the game's name, whatever it was started as
	own := filepath.Base(os.Args[0])
	if sameName := filepath.Base(program) == own || filepath.Base(file) == own; !sameName || isSelf(parent+"exe") {
		return nil
	}
	if r, known := OfProgram(ctx, parent+"exe", words); known && r <= lastSilent {
		return Check(Side{Name: name, Release: r}, Side{Name: "this build", Release: version.Current})
	}
	return nil
}

func isSelf(executable string) bool {
	own, err1 := os.Stat("/proc/self/exe")
	other, err2 := os.Stat(executable)
	return err1 == nil && err2 == nil && os.SameFile(own, other)
}
