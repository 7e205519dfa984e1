package sim

import (
	"bytes"
	"encoding/json"
	"errors"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/undo"
	"github.com/limpet-games/limpet/internal/program/roomd"
	"github.com/limpet-games/limpet/test/support/simnet"
)

// machine is the operating system of a host's process.
type machine struct {
	network
	s           *simulation
	p           *process
	inheritance []byte
}

var _ daemon.Machine = machine{}

// launch is what a process starts with.
type launch struct {
	sockets     *simnet.Process
	build       int
	release     release
	inheritance []byte // nil unless it follows an exec
}

var errProcessGone = errors.New("the process has ended")

func (m machine) Inheritance() []byte { return m.inheritance }

func (m machine) Exit() { m.p.kill() }

func (m machine) Version() string { return m.p.release.version() }

func (m machine) Programs() (string, *undo.Keeper) {
	return m.s.programs.installedOn(m.p.node), m.s.programs.keeper(m.p.node, m.p.release)
}

// Describe also installs the build that it describes.
func (m machine) Describe(path string) ([]byte, error) {
	next := &process{Process: m.p.Process, node: m.p.node, build: m.s.pickBuild(m.p.node), release: m.s.programs.read(path)}
	m.p.installed.Store(int64(next.build))
	raw, err := roomd.Describe(m.s.kindsOf(next)...)
	return bytes.Replace(raw, mustJSON(version.Program()), mustJSON(next.release.version()), 1), err
}

// Exec leaves it to whoever has asked for the restart to launch the successor.
func (m machine) Exec(path string, inheritance []byte) error {
	if sockets := m.p.Exec(port(m.IP()+linkPort), port(m.IP()+opsPort)); sockets != nil {
		m.p.successor.Store(&launch{sockets, int(m.p.installed.Load()), m.s.programs.read(path), inheritance})
	}
	m.p.kill()
	return errProcessGone
}

// restartReport is what a host logs about a restart in place.
type restartReport struct {
	Error                                string // why the host has refused
	Rooms, Shared, Stored, Rewound, Lost int    // of its successor's adoption
	Broken                               int    // rooms that a workload has kept from starting
}

// watchRestarts passes on a line of the process's log if it is a restartReport.
func (p *process) watchRestarts(line []byte) error {
	var to chan restartReport
	switch {
	case bytes.Contains(line, []byte(`"restart failed"`)):
		to = p.refused
	case bytes.Contains(line, []byte(reason.LogAdopted)):
		to = p.adopted
	case bytes.Contains(line, []byte("failed to adopt room from shared memory")) && bytes.Contains(line, []byte(bugInStart)):
		p.broken.Add(1)
		return nil
	default:
		return nil
	}
	report := restartReport{Broken: int(p.broken.Load())}
	if err := json.Unmarshal(line, &report); err != nil {
		return err
	}
	select {
	case to <- report:
	default:
	}
	return nil
}
