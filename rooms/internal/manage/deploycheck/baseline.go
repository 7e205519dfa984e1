package deploycheck

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/ops/rehearsal"
	"github.com/limpet-games/limpet/wire"
)

// callLoad asks a host to load a stored room into its build: wire.RoomID -> rehearsal.Room, as JSON.
const callLoad uint8 = 0x7d

const (
	loadTimeout = StoreTimeout + startTimeout
	joinPoll    = 100 * time.Millisecond
	maxFaults   = 1024 // that a baseline remembers; a running host is asked about each further room
)

// errNotAccepted is the response of a host that waits at its gate. Its build is no standard for others.
var errNotAccepted = wire.Refuse(wire.CodeRefused, "this host's build is not accepted")

func (r *Rehearser) handleLoad(ctx context.Context, _ *link.Link, body []byte) ([]byte, error) {
	var room wire.RoomID
	if err := json.Unmarshal(body, &room); err != nil {
		return nil, wire.Refuse(wire.CodeBadRequest, err.Error())
	}
	if r.Gate.Check() != nil {
		return nil, errNotAccepted
	}
	result, err := (&Loader{Store: r.cfg.Store, Kinds: r.cfg.Kinds}).one(ctx, room)
	if err != nil {
		return nil, err
	}
	return json.Marshal(result)
}

// A baseline says how the builds that run now do with the rooms in which a rehearsal finds a fault.
type baseline struct {
	*Rehearser
	build version.Identity // that is being rehearsed
	own   Loader
	// regressions has the faults that a running build did not have in some room. Further rooms with such a fault are not looked up,
	// so that a build which fails on a million rooms does not keep the others busy.
	regressions map[string]bool
}

func (r *Rehearser) newBaseline(build version.Identity) *baseline {
	return &baseline{Rehearser: r, build: build, own: Loader{Store: r.cfg.Store, Kinds: r.cfg.Kinds}, regressions: map[string]bool{}}
}

// of returns the best result of a running build for a room, given that of the rehearsed build.
func (b *baseline) of(ctx context.Context, r rehearsal.Room) (rehearsal.Room, error) {
	whole := rehearsal.Room{Room: r.Room, OK: true}
	if r.OK {
		return whole, nil
	}
	fault := r.Room.Kind() + " " + r.Error
	if b.regressions[fault] {
		return whole, nil
	}
	results, err := b.results(ctx, r)
	switch {
	case err != nil:
		return whole, err
	case slices.ContainsFunc(results, func(current rehearsal.Room) bool { return current.OK }):
		if len(b.regressions) < maxFaults {
			b.regressions[fault] = true
		}
		return whole, nil
	case len(results) == 0:
		// No other build runs. A room that may have been broken for long is no reason to keep all others closed.
		return rehearsal.Room{Room: r.Room, OK: r.Recent}, nil
	}
	if i := slices.IndexFunc(results, func(current rehearsal.Room) bool { return !current.Broken() }); i >= 0 {
		return results[i], nil
	}
	return results[0], nil
}

// results loads a room in each accepted build that runs, other than the rehearsed one.
func (b *baseline) results(ctx context.Context, r rehearsal.Room) (all []rehearsal.Room, err error) {
	if _, serves := b.cfg.Kinds[r.Room.Kind()]; serves && b.build != b.cfg.Build && b.Gate.Check() == nil {
		own, err := b.own.one(ctx, r.Room)
		return []rehearsal.Room{own}, err
	}
	for b.cfg.Joined() != nil {
		if !retry.Sleep(ctx, joinPoll) {
			return nil, context.Cause(ctx)
		}
	}
	answered, failures := map[version.Identity]bool{b.build: true}, map[version.Identity]error{}
	for _, n := range b.cfg.Peers() {
		if n.ID == b.cfg.Node || answered[n.Identity()] || !n.Serves(r.Room.Kind()) {
			continue
		}
		result, err := b.ask(ctx, n, r)
		if refusal, ok := errors.AsType[*wire.Error](err); ok && refusal.Code == errNotAccepted.Code {
			continue
		}
		if failures[n.Identity()] = err; err == nil {
			all, answered[n.Identity()] = append(all, result), true
		}
	}
	for build, err := range failures {
		if err != nil {
			return nil, fmt.Errorf("compare %s with build %s: %w", r.Room, build.Name, err)
		}
	}
	return all, nil
}

func (b *baseline) ask(ctx context.Context, n *directory.Node, r rehearsal.Room) (result rehearsal.Room, err error) {
	err = b.call(ctx, n, callLoad, r.Room, &result)
	return result, err
}

func (b *baseline) call(ctx context.Context, n *directory.Node, kind uint8, room wire.RoomID, response any) error {
	ctx, cancel := context.WithTimeout(ctx, loadTimeout)
	defer cancel()
	body, err := json.Marshal(room)
	if err == nil {
		body, err = b.cfg.Mesh.Call(ctx, string(n.ID), n.Link, kind, body)
	}
	if err != nil {
		return err
	}
	return json.Unmarshal(body, response)
}
