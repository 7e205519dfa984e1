package sim

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/limpet-games/limpet/internal/base/sys/atomicfile"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/node/undo"
)

// A release is a program that the operator of the workload rollouts ships. It is empty in other runs, and for gateways. It
// is independent of a process's build, which other workloads choose.
type release string

// A flaw is what is wrong with a release. It is the end of its name.
type flaw string

const (
	flawless flaw = "good"
	subtle   flaw = "subtle"   // only the operator notices it
	erring   flaw = "erring"   // a handler returns errors
	crashing flaw = "crashing" // its processes exit after some seconds
)

func newRelease(n int, f flaw) release { return release(fmt.Sprint("v", n, "-", f)) }

func (r release) has(f flaw) bool { return strings.HasSuffix(string(r), string(f)) }

func (r release) version() string { return cmp.Or(string(r), version.Program()) }

// programs has the hosts' program files, each of which contains the name of its release. They are real files, so that hosts
// keep their previous programs with the code that ships. A nil *programs has none.
type programs struct {
	s          *simulation
	first      release // is installed at the start
	supervised bool    // as under serve, so hosts keep nothing
}

// file returns the path of a program, and creates it with a release if it is missing.
func (ps *programs) file(name string, r release) string {
	path := filepath.Join(filepath.Dir(ps.s.files.clusterKey), name)
	if _, err := os.Stat(path); err != nil {
		ps.check(os.WriteFile(path, []byte(r), 0o600))
	}
	return path
}

func (ps *programs) check(err error) {
	if err != nil {
		ps.s.failf("programs", "%v", err)
	}
}

func (ps *programs) installedOn(n *node) string {
	if ps == nil {
		return ""
	}
	return ps.file(n.name+"-program", ps.first)
}

func (ps *programs) install(n *node, r release) {
	ps.check(atomicfile.Copy(ps.installedOn(n), atomicfile.Options{NoSync: true}, strings.NewReader(string(r))))
}

func (ps *programs) read(path string) release {
	if ps == nil {
		return ""
	}
	name, err := os.ReadFile(path)
	ps.check(err)
	return release(name)
}

// keeper returns what a host's process opens at its start.
func (ps *programs) keeper(n *node, running release) *undo.Keeper {
	if ps == nil || ps.supervised {
		return nil
	}
	installed := ps.installedOn(n)
	k, err := undo.Open(undo.Config{
		Dir: installed + "-kept", Node: n.name, Installed: installed, Running: ps.file(string(running), running), Build: string(running),
	})
	ps.check(err)
	return k
}

// atStart returns the release with which a node starts: the installed one, unless that was undone.
func (ps *programs) atStart(n *node) release {
	if ps == nil || !n.host {
		return ""
	}
	installed := ps.read(ps.installedOn(n))
	pinned, err := ps.keeper(n, installed).Pinned()
	ps.check(err)
	if pinned != "" {
		return ps.read(pinned)
	}
	return installed
}

// abortTrial does what a host's process does first, unless it starts in a handover.
func (ps *programs) abortTrial(n *node) {
	if ps != nil && n.host {
		ps.check(ps.keeper(n, ps.read(ps.installedOn(n))).AbortTrial())
	}
}
