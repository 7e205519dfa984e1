package host

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/isolate"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// crashReportTimeout is the maximum time by which handling a child's crash delays the failover of its rooms.
const crashReportTimeout = 2 * time.Second

// died reports a child's crash to the cluster. It first records the poison inputs, so that the next host skips them.
// Until then the child's sockets stay open, so no other node can prove the crash.
func (i *isolation) died(ctx context.Context, d isolate.Exit) {
	if d.Node == "" {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), crashReportTimeout)
	defer cancel()
	if err := i.recordCrash(ctx, d); err != nil {
		i.wiring.Log.Warn().Err(err).Str("node", d.Node).Msg("failed to record the inputs that crashed a process")
	}
	i.detector.ConfirmGone(ctx, directory.NodeID(d.Node))
}

// recordCrash records in the store which rooms crashed a process.
func (i *isolation) recordCrash(ctx context.Context, d isolate.Exit) error {
	var names []wire.RoomID
	inputs := map[wire.RoomID]*isolate.Input{}
	for _, g := range d.Culprits {
		id := wire.RoomID(g.Room)
		if i.durable(id) {
			names, inputs[id] = append(names, id), g.Input
		}
	}
	if len(names) == 0 {
		return nil
	}
	loaded, err := i.store.Load(ctx, names)
	if err != nil {
		return fmt.Errorf("load rooms of %s: %w", d.Node, err)
	}
	var reqs []snapshot.NoteRequest
	for n, l := range loaded {
		of, _, _ := l.Holder.Split()
		if l.Err != nil || l.Closed || of != d.Node {
			continue // another host has it by now
		}
		req, err := engine.NoteDeath(names[n], l, inputs[names[n]], i.cluster.Mesh.Clock().At(time.Now()))
		if err != nil {
			return err
		}
		reqs = append(reqs, req)
	}
	if len(reqs) == 0 {
		return nil
	}
	errs, err := i.store.Note(ctx, reqs)
	for n := range errs {
		if err == nil && errs[n] != nil {
			err = fmt.Errorf("record failure of room %s: %w", reqs[n].Claim.Room, errs[n])
		}
	}
	return err
}

func (i *isolation) durable(id wire.RoomID) bool {
	n := slices.IndexFunc(i.kinds, func(k rooms.Kind) bool { return k.Name == id.Kind() })
	if n < 0 {
		return false
	}
	k, err := i.kinds[n].Checked()
	return err == nil && k.Durability != rooms.None()
}

// ready returns an error that names the isolated kinds without a ready process, or nil if there are none.
func (i *isolation) ready() error {
	if i == nil {
		return nil
	}
	var down []string
	for _, child := range i.children {
		if err := child.Ready(); err != nil {
			down = append(down, err.Error())
		}
	}
	if len(down) > 0 {
		return fmt.Errorf("%s", strings.Join(down, "; "))
	}
	return nil
}
