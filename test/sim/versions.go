package sim

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// savings is the state of a strongbox. Each state version has another unit, so a state that is read in the wrong
// version decodes, but to the wrong amount.
type savings struct{ Units int }

func unitsPerCoin(version uint32) int { return int(version) + 1 }

func (s savings) convert(from, to uint32) savings {
	return savings{s.Units / unitsPerCoin(from) * unitsPerCoin(to)}
}

// strongbox is a room that earns a coin for each command, and responds with its coins.
type strongbox struct {
	rooms.Base
	version  uint32 `cbor:"-"`
	state    savings
	upgraded func() `cbor:"-"`
}

func (b *strongbox) State() any { return &b.state }

func (b *strongbox) Command(rooms.Room, []byte) ([]byte, error) {
	b.state.Units += unitsPerCoin(b.version)
	return fmt.Append(nil, b.state.Units/unitsPerCoin(b.version)), nil
}

func (b *strongbox) Upgrade(from uint32, decode func(any) error) error {
	var old savings
	err := decode(&old)
	b.state = old.convert(from, b.version)
	b.upgraded()
	return err
}

func (b *strongbox) Downgrade(to uint32) (any, error) { return b.state.convert(b.version, to), nil }

// versions has an operator install builds with ever higher state versions, and confirm each or take it back. A host
// gets the installed build whenever it restarts. Every room must keep its coins on every host, and is stored in a
// version only once that has been confirmed.
type versions struct {
	s          *simulation
	emptyAfter time.Duration

	mu sync.Mutex
	// Every host runs the version confirmed or the next, and installed is one of these two.
	confirmed, installed uint32
	running              map[*process]uint32
}

func newVersions(s *simulation, r random) workload {
	return &versions{s: s, emptyAfter: pick(r, []time.Duration{time.Second, time.Hour}), running: map[*process]uint32{}}
}

func (*versions) needsRollouts() {}

func (w *versions) kinds(p *process) []rooms.Kind {
	w.mu.Lock()
	defer w.mu.Unlock()
	version := w.installed
	w.running[p] = version
	k := rooms.Kind{Name: "strongbox", StateVersion: version, EmptyAfter: w.emptyAfter, New: func() rooms.Handler {
		return &strongbox{version: version, upgraded: func() { w.s.count("states upgraded", 1) }}
	}, Routes: []rooms.Route{rooms.OnCommand((*strongbox).Command)}}
	journaled := k
	k.Durability = rooms.Checkpoint(time.Second)
	journaled.Name = "journaled-strongbox"
	return []rooms.Kind{k, journaled}
}

func (w *versions) run(ctx context.Context, r random) {
	var wg sync.WaitGroup
	all := []string{"strongbox/a", "strongbox/b", "journaled-strongbox/a", "journaled-strongbox/b"}
	for _, room := range all {
		r := r.fork()
		wg.Go(func() { w.earn(ctx, r, room) })
	}
	w.operate(ctx, r)
	wg.Wait()
	w.verifyConfirmed(r, all)
}

func (w *versions) earn(ctx context.Context, r random, room string) {
	if !w.s.create(r, room) {
		return
	}
	for coins := 1; r.pause(ctx, 0, 3*time.Second); coins++ {
		want := fmt.Sprint(coins)
		if res := w.s.retry(r, http.MethodPost, commandPath(room), want, "earn"); !res.ok() || res.body != want {
			w.s.failf(room, "the command for coin %d was answered %s", coins, res)
			return
		}
		stored := w.storedVersion(room)
		w.mu.Lock()
		confirmed := w.confirmed
		w.mu.Unlock()
		if stored > confirmed {
			w.s.failf(room, "is stored in state version %d, but only %d is confirmed", stored, confirmed)
			return
		}
	}
}

// storedVersion returns the state version of a room's checkpoint, or 0 if it has none.
func (w *versions) storedVersion(room string) uint32 {
	stored, _ := w.s.store.Room(wire.RoomID(room))
	if len(stored.Data) == 0 {
		return 0
	}
	h, err := snapshot.ReadHeader(stored.Data)
	if err != nil {
		w.s.failf(room, "its checkpoint: %v", err)
	}
	return h.StateVersion
}

func (w *versions) operate(ctx context.Context, r random) {
	for version := uint32(1); ctx.Err() == nil; {
		w.install(version)
		switch undo := r.oneIn(3); {
		case undo && w.awaitHosts(ctx, version, 1+r.IntN(len(w.s.hosts))):
			w.install(version - 1)
			if w.awaitHosts(ctx, version-1, len(w.s.hosts)) {
				w.s.count("versions rolled back", 1)
			}
		case w.awaitHosts(ctx, version, len(w.s.hosts)) && r.pause(ctx, 0, 10*time.Second):
			w.confirm(r, version)
			r.pause(ctx, 0, 10*time.Second)
			version++
		}
	}
}

func (w *versions) install(version uint32) {
	w.s.faultf("install state version %d", version)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.installed = version
}

// awaitHosts reports whether that many hosts ran a version before ctx was done.
func (w *versions) awaitHosts(ctx context.Context, version uint32, hosts int) bool {
	lacks := func(n *node) bool {
		p := w.s.current(n)
		w.mu.Lock()
		defer w.mu.Unlock()
		return p.Dead() || w.running[p] != version
	}
	for ctx.Err() == nil && len(slices.DeleteFunc(slices.Clone(w.s.hosts), lacks)) < hosts {
		sleep(ctx, 250*time.Millisecond)
	}
	return ctx.Err() == nil
}

// confirm tells one host. The others have to learn it from the store.
func (w *versions) confirm(r random, version uint32) {
	w.s.faultf("confirm state version %d", version)
	w.mu.Lock()
	w.confirmed = version
	w.mu.Unlock()
	var res response
	if !eventually(retryFor, func() bool {
		n := pick(r, w.s.hosts)
		res = w.s.callNode(n, http.MethodPost, "/v1/confirm", "", fmt.Sprintf(`{"host":%q}`, n.name))
		if res.unknown() {
			w.s.awaitCalm() // or the request might still arrive, and confirm the next version
		}
		return res.ok()
	}) {
		w.s.failf("/v1/confirm", "was answered %s", res)
	}
	w.s.count("versions confirmed", 1)
}

// verifyConfirmed checks that all hosts end up writing the confirmed version, unless the store may have lost the
// confirmation.
func (w *versions) verifyConfirmed(r random, all []string) {
	if w.s.failed() || !w.s.rollbacks.noneSince(w.s.history.start) {
		return
	}
	for _, room := range all {
		if !eventually(time.Minute, func() bool {
			return w.storedVersion(room) == w.confirmed || !w.s.query(r, room, "earn", new(int))
		}) {
			w.s.failf(room, "is stored in state version %d, although %d is confirmed", w.storedVersion(room), w.confirmed)
		}
	}
}
