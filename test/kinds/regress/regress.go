// Package regress makes builds of a ledger with faults that are no crash at the start, and that a rollout or the health
// checks must find. To save linking, all are one executable with the name of the fault appended.
package regress

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/test/kinds/ledger"
)

// Fault is what is wrong with a build, and also its name.
type Fault string

// The faults.
const (
	Good  Fault = "good"
	Slow  Fault = "slow"  // every tick sleeps 200 ms
	Leak  Fault = "leak"  // 2.6 MiB per second and host
	Hot   Fault = "hot"   // HotRoom computes for 15 ms in every tick
	Panic Fault = "panic" // ticks panic after PanicAfter, or once the file Fuse exists
)

// PanicAfter is how long the build Panic runs well.
const PanicAfter = time.Minute

// HotRoom is the name of the room that is costly in the build Hot.
const HotRoom = "room-0"

// Fuse returns the path of the file that makes the build Panic, installed at program, fail early.
func Fuse(program string) string { return program + ".fuse" }

const trailerBytes = 16

// Install renames a build of test/programs/roomd/regress, whose executable is at from, over the file to.
func Install(from, to string, f Fault) error {
	raw, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	if err := os.WriteFile(to+".new", fmt.Appendf(raw, "%*s", trailerBytes, f), 0o755); err != nil {
		return err
	}
	return os.Rename(to+".new", to)
}

// Own returns the fault of the running build.
func Own() (Fault, error) {
	f, err := os.Open("/proc/self/exe")
	if err != nil {
		return "", err
	}
	trailer := make([]byte, trailerBytes)
	info, err := f.Stat()
	if err == nil {
		_, err = f.ReadAt(trailer, info.Size()-trailerBytes)
	}
	return Fault(bytes.TrimSpace(trailer)), errors.Join(err, f.Close())
}

// Kind returns the kind "ledger" with a fault.
func Kind(f Fault) rooms.Kind {
	k := ledger.Kind("ledger", time.Second)
	k.TickRate = 20
	b, healthy := &build{fault: f, began: time.Now()}, k.New
	k.New = func() rooms.Handler { return room{healthy().(handler), b} }
	return k
}

// handler is what a ledger implements.
type handler interface {
	rooms.Handler
	rooms.Ticker
	State() any
	Sync(rooms.Room, rooms.Member)
	Join(rooms.Room, rooms.Member, []byte) error
	Input(rooms.Room, rooms.Member, []byte) error
	Request(rooms.Room, rooms.Member, []byte) ([]byte, error)
}

type build struct {
	fault Fault
	began time.Time

	mu     sync.Mutex
	leaked [][]byte // guarded by mu
}

type room struct {
	handler
	build *build `cbor:"-"`
}

func (h room) Tick(r rooms.Room, dt time.Duration) {
	switch b := h.build; b.fault {
	case Slow:
		time.Sleep(200 * time.Millisecond)
	case Leak:
		b.leak()
	case Hot:
		for end := time.Now().Add(15 * time.Millisecond); r.Name() == HotRoom && time.Now().Before(end); {
		}
	case Panic:
		if _, err := os.Stat(Fuse(os.Args[0])); err == nil || time.Since(b.began) > PanicAfter {
			panic("a bad build")
		}
	}
	h.handler.Tick(r, dt)
}

func (b *build) leak() {
	const block = 260 << 10
	b.mu.Lock()
	defer b.mu.Unlock()
	for len(b.leaked) < int(10*time.Since(b.began).Seconds()) {
		b.leaked = append(b.leaked, make([]byte, block))
	}
}
