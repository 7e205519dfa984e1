package sim

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/program/roomd"
	"github.com/limpet-games/limpet/rooms"
)

// rehearsingMachine is the machine of a host that checks new builds. Most workloads need hosts that run any build.
type rehearsingMachine struct{ machine }

var _ daemon.RehearsingMachine = rehearsingMachine{}

// next returns the process that a program would be.
func (m rehearsingMachine) next(path string) *process {
	return &process{Process: m.p.Process, node: m.p.node, build: int(m.p.installed.Load()), release: m.s.programs.read(path)}
}

func (m rehearsingMachine) Identify(path string) version.Identity {
	p := m.next(path)
	return version.Identity{Name: buildName(p.build, m.s.kindsOf(p)) + string(p.release), Executable: version.Executable()}
}

func (m rehearsingMachine) Rehearse(ctx context.Context, path string, out io.Writer) error {
	store := m.s.store.connect(m.p, m.s.reached)
	return roomd.Rehearse(ctx, store, out, m.s.kindsOf(m.next(path))...)
}

// machineOf returns the operating system of a host's process.
func (s *simulation) machineOf(m machine) daemon.Network {
	if s.rehearses {
		return rehearsingMachine{m}
	}
	return m
}

// The flaws of releases that a rehearsal must tell apart.
const (
	gemless flaw = "gemless" // it lacks a field that stored vaults have
	richer  flaw = "richer"  // it has a field that the other releases lack
)

// vault is a room whose state S depends on the release. Each command adds one to every field, and returns them.
type vault[S any] struct {
	rooms.Base
	state   S
	deposit func(*S) []byte `cbor:"-"`
	onStart func()          `cbor:"-"`
}

func (v *vault[S]) State() any                    { return &v.state }
func (v *vault[S]) Start(rooms.Room, rooms.Start) { v.onStart() }

func (v *vault[S]) Command(rooms.Room, []byte) ([]byte, error) { return v.deposit(&v.state), nil }

// vaults serves rooms whose fields depend on the release, and records who rehearses them.
type vaults struct {
	workload
	// idle is set while nobody uses the kind "vault", so that only rehearsals start its rooms. Each then takes a second.
	idle atomic.Bool

	mu         sync.Mutex
	rehearsers map[*process]bool
}

func (w *vaults) kinds(p *process) []rooms.Kind {
	slowly := func() {
		if w.idle.Load() {
			w.mu.Lock()
			w.rehearsers[p] = true
			w.mu.Unlock()
			time.Sleep(time.Second)
		}
	}
	kind := func(name string, onStart func()) rooms.Kind {
		return rooms.Kind{Name: name, New: func() rooms.Handler { return newVault(p.release, onStart) }, CreatedBy: rooms.Backend,
			Routes: []rooms.Route{rooms.OnCommand(anyVault.Command)}, Durability: rooms.Journal(), EmptyAfter: time.Second}
	}
	return []rooms.Kind{kind("vault", slowly), kind("till", func() {})}
}

// anyVault is a vault of any release.
type anyVault interface {
	rooms.Handler
	Command(rooms.Room, []byte) ([]byte, error)
}

func newVault(r release, onStart func()) rooms.Handler {
	type poor struct{ Gold int }
	type usual struct{ Gold, Gems int }
	type rich struct{ Gold, Gems, Pearls int }
	switch {
	case r.has(gemless):
		return &vault[poor]{onStart: onStart, deposit: func(s *poor) []byte { s.Gold++; return mustJSON(s) }}
	case r.has(richer):
		return &vault[rich]{onStart: onStart, deposit: func(s *rich) []byte { s.Gold++; s.Gems++; s.Pearls++; return mustJSON(s) }}
	}
	return &vault[usual]{onStart: onStart, deposit: func(s *usual) []byte { s.Gold++; s.Gems++; return mustJSON(s) }}
}

// takeRehearsers returns the number of processes with a release that have rehearsed it since the last call.
func (w *vaults) takeRehearsers(r release) (n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for p := range w.rehearsers {
		if p.release == r {
			n++
		}
	}
	w.rehearsers = map[*process]bool{}
	return n
}
