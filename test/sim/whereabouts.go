package sim

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// compareRoom checks that the nodes and the store agree on where a room is. It looks twice, because an update of the
// directory may be on its way.
func (s *simulation) compareRoom(room string) (disagreement string) {
	if s.lookAtRoom(room) == "" {
		return ""
	}
	time.Sleep(150 * time.Millisecond)
	return s.lookAtRoom(room)
}

func (s *simulation) lookAtRoom(room string) (disagreement string) {
	views, errs := make([]api.Whereabouts, len(s.nodes)), make([]error, len(s.nodes))
	var asking sync.WaitGroup
	for i, n := range s.nodes {
		asking.Go(func() { errs[i] = s.get(n, "/v1/room/here?room="+room, &views[i]) })
	}
	asking.Wait()
	if err := errors.Join(errs...); err != nil {
		return err.Error()
	}
	claim := views[slices.Index(s.nodes, s.hosts[0])].Claim
	isRunning := slices.ContainsFunc(views, func(w api.Whereabouts) bool { return w.Instance != nil && !w.Instance.Changing })
	isLive := slices.ContainsFunc(views, func(w api.Whereabouts) bool { return w.Instance != nil })
	for i, n := range s.nodes {
		w := views[i]
		isOwner := slices.ContainsFunc(w.Owners, func(id directory.NodeID) bool { return id.Name() == n.name })
		isWrong := func(at *api.Location) bool { return at != nil && (!isLive || claim == nil || *at != claim.Location) }
		switch {
		case !slices.Equal(w.Owners, views[0].Owners):
			disagreement = fmt.Sprintf("has the owners %v, and %s has %v", w.Owners, s.nodes[0].name, views[0].Owners)
		case w.StoreError != "":
			disagreement = "gets no claim from the store: " + w.StoreError
		case n.host && !sameClaim(w.Claim, claim):
			disagreement = fmt.Sprintf("reads the claim %+v", w.Claim)
		case w.Instance != nil && !isClaimed(w.Instance, n, claim):
			disagreement = fmt.Sprintf("has the instance %+v", w.Instance)
		case isOwner && (isWrong(w.Entry) || w.Entry == nil && isRunning): // other hosts correct an entry only when it is used
			disagreement = fmt.Sprintf("owns the partition, and has the entry %+v", w.Entry)
		case w.Finding:
			disagreement = "is looking for the room"
		case isWrong(w.Attached):
			disagreement = fmt.Sprintf("has members attached to %+v", w.Attached)
		default:
			continue
		}
		return fmt.Sprintf("nodes disagree: %s %s; the store has %+v", n.name, disagreement, claim)
	}
	return ""
}

func sameClaim(a, b *api.Claim) bool { return a == b || a != nil && b != nil && *a == *b }

// isClaimed reports whether an instance on n is the one that the store lets write.
func isClaimed(i *api.Instance, n *node, c *api.Claim) bool {
	return c != nil && c.Node.Name() == n.name && c.Epoch == i.Epoch && c.Nonce == i.Nonce && c.LeaseAlive && !i.Unleased
}
